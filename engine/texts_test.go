package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/testkit"
)

// textEdit is a random change of a string: mostly of a part, sometimes of all, or of the deadline.
func textEdit(rng *rand.Rand, value []byte) (change func(*object.Edit), after []byte) {
	letters := func(limit int) []byte { return bytes.Repeat([]byte{byte('a' + rng.IntN(26))}, 1+rng.IntN(limit)) }
	switch rng.IntN(12) {
	case 0:
		return kind.Clear, nil
	case 1:
		after = letters(5 * mem.BlockBytes)
		return func(e *object.Edit) { kind.Set(e, after, false) }, after
	case 2, 3:
		if len(value) > 0 {
			return func(e *object.Edit) { e.SetDeadline(farDeadline) }, value
		}
	}
	at, part := rng.IntN(6*mem.BlockBytes), letters(2*mem.BlockBytes)
	if rng.IntN(3) == 0 {
		at = len(value)
	}
	after = append(bytes.Clone(value), make([]byte, max(0, at+len(part)-len(value)))...)
	copy(after[at:], part)
	return func(e *object.Edit) { kind.Overwrite(e, at, part) }, after
}

const farDeadline = 4e12

// stringOf is the string that a store shows under a key, found in one of several ways.
func stringOf(t *testing.T, s *Store, key object.Key, way int) (got []byte) {
	t.Helper()
	read := funcOf(func(access *Access) {
		o := access.Object(key)
		switch {
		case o == nil:
		case way%2 == 0:
			got = bytes.Clone(kind.Value(o))
		default:
			got = nil
			for from := 0; from < kind.Length(o); from += 1000 {
				got = append(got, kind.Substring(o, from, from+1000)...)
			}
		}
	})
	switch way / 2 {
	case 0:
		o, err := s.Get(key)
		if err != nil {
			t.Fatal(err)
		}
		return kind.Value(o)
	case 1:
		do(t, s, key, read)
	default:
		task, done := &Task{Slot: key.Slot(), Func: read}, make(chan struct{})
		if !s.Read([]*Task{task}, func() { close(done) }) {
			<-done
		}
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
	return got
}

const waysToRead = 6

// bring merges another store's change, as a delta or a whole object, whichever that store sends.
func bring(t *testing.T, from, to *Store, c *Change) {
	t.Helper()
	whole := func() *object.Object {
		encoding, err := from.WholeEncoding(c.Key)
		if err != nil {
			t.Fatal(err)
		}
		o, err := object.Decode(encoding)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	took := false
	if c.Delta != nil {
		d, err := object.DecodeDelta(bytes.Clone(c.Delta))
		if err != nil {
			t.Fatal(err)
		}
		do(t, to, c.Key, func(access *Access) { took = access.Apply(c.Key, d, c.Delta) })
	}
	if !took {
		o := whole()
		do(t, to, c.Key, func(access *Access) { access.Merge(c.Key, o) })
	}
}

// TestTextsAreLikeStrings changes strings at two stores alternately. Each change is replicated at once, or later as the
// whole string. Both stores must match a plain string, also after a restart.
func TestTextsAreLikeStrings(t *testing.T) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 2))
	var files [2]*disktest.Mem
	var stores [2]*Store
	start := func(i int) {
		o := testOptions(t, files[i])
		o.WholeCells, o.LongBytes = 2, 8*mem.BlockBytes
		if i == 1 {
			o = tight(o, 64<<10)
		}
		stores[i] = open(t, o)
	}
	for i := range stores {
		files[i] = disktest.New()
		start(i)
	}
	values := map[object.Key][]byte{}
	for range 1500 {
		key := object.Key{Name: fmt.Sprint("k", rng.IntN(4))}
		at := rng.IntN(2)
		change, after := textEdit(rng, values[key])
		if len(values[key])+len(after) == 0 {
			continue
		}
		task := do(t, stores[at], key, func(access *Access) { change(access.Edit(key)) })
		values[key] = after
		if c := &task.Changes[0]; rng.IntN(10) > 0 {
			bring(t, stores[at], stores[1-at], c)
		} else {
			bring(t, stores[at], stores[1-at], &Change{Key: key})
		}
		for i := range stores {
			if way := rng.IntN(waysToRead); !bytes.Equal(stringOf(t, stores[i], key, way), after) {
				t.Fatalf("store %d shows another string of %d bytes, read in way %d", i, len(after), way)
			}
		}
		if rng.IntN(50) == 0 {
			closeStore(t, stores[at])
			start(at)
		}
	}
	for i := range stores {
		verifySummaries(t, stores[i])
		checkTrees(t, stores[i])
		closeStore(t, stores[i])
	}
}

// TestConcurrentTextsBecomeEqual changes one string at two stores that hear of each other only now and then. After they
// have exchanged all, they show the same values.
func TestConcurrentTextsBecomeEqual(t *testing.T) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 3))
	o := testOptions(t, disktest.New())
	o.WholeCells = 2
	a := open(t, o)
	o.FS = disktest.New()
	b := open(t, o)
	defer closeStore(t, a)
	defer closeStore(t, b)
	for round := range 300 {
		key := object.Key{Name: fmt.Sprint("k", round%7)}
		for range 1 + rng.IntN(4) {
			from, to := a, b
			if rng.IntN(2) == 0 {
				from, to = b, a
			}
			shown, err := from.Get(key)
			if err != nil {
				t.Fatal(err)
			}
			change, _ := textEdit(rng, kind.Value(shown))
			task := do(t, from, key, func(access *Access) { change(access.Edit(key)) })
			if c := &task.Changes[0]; c.Delta != nil && rng.IntN(2) == 0 {
				d, err := object.DecodeDelta(c.Delta)
				if err != nil {
					t.Fatal(err)
				}
				do(t, to, key, func(access *Access) { access.Apply(key, d, c.Delta) })
			}
		}
		bring(t, a, b, &Change{Key: key})
		bring(t, b, a, &Change{Key: key})
		var values [2][]kind.Sibling
		for i, s := range []*Store{a, b} {
			o, err := s.Get(key)
			if err != nil {
				t.Fatal(err)
			}
			values[i] = kind.Values(o)
		}
		if !slices.EqualFunc(values[0], values[1],
			func(x, y kind.Sibling) bool { return x.Dot == y.Dot && bytes.Equal(x.Value, y.Value) }) {
			t.Fatalf("round %d: two stores that know the same show %d and %d values, or others",
				round, len(values[0]), len(values[1]))
		}
	}
}

// TestTextsSurviveCrashes changes strings in parts and crashes. Each is then as it was after a change since the last
// sync, and nothing else is left.
func TestTextsSurviveCrashes(t *testing.T) {
	roomyAndTight(t, 32<<10, testTextsSurviveCrashes)
}

func testTextsSurviveCrashes(t *testing.T, options optionsFunc) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 4))
	fs := disktest.NewCrashable()
	may := map[object.Key][][]byte{} // the states since the last sync, newest last
	for i := range 4 {
		may[object.Key{Name: fmt.Sprint("k", i)}] = [][]byte{nil}
	}
	for round := range 15 {
		o := options(t, fs)
		o.LongBytes = 6 * mem.BlockBytes
		s := open(t, o)
		now := map[object.Key][]byte{}
		for key, states := range may {
			got := stringOf(t, s, key, rng.IntN(waysToRead))
			if !slices.ContainsFunc(states, func(b []byte) bool { return bytes.Equal(b, got) }) {
				t.Fatalf("round %d: a string has %d bytes that it never had since the last sync", round, len(got))
			}
			now[key], may[key] = got, [][]byte{got}
		}
		verifySummaries(t, s)
		checkTrees(t, s)
		for range 60 {
			key := object.Key{Name: fmt.Sprint("k", rng.IntN(len(may)))}
			change, after := textEdit(rng, now[key])
			do(t, s, key, func(access *Access) { change(access.Edit(key)) })
			now[key], may[key] = after, append(may[key], after)
			if rng.IntN(20) == 0 {
				if err := s.Sync(); err != nil {
					t.Fatal(err)
				}
				for key := range may {
					may[key] = [][]byte{now[key]}
				}
			}
		}
		fs = disktest.Crash(fs, rng.IntN(101), rng)
		closeStore(t, s)
	}
}

// TestReadersSeeWholeChanges reads a part of a string that others overwrite: it never has something of two changes.
func TestReadersSeeWholeChanges(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	const size = 3 * mem.BlockBytes
	overwrite := func(letter string) {
		do(t, s, key, func(access *Access) {
			kind.Overwrite(access.Edit(key), mem.BlockBytes/2, []byte(strings.Repeat(letter, size)))
		})
	}
	overwrite("z")
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for i := 0; !isClosed(stop); i++ {
			overwrite(string(rune('a' + i%26)))
		}
	}()
	for range 2000 {
		var got []byte
		task, done := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
			got = bytes.Clone(kind.Substring(access.Object(key), mem.BlockBytes/2, mem.BlockBytes/2+size))
		})}, make(chan struct{})
		if !s.Read([]*Task{task}, func() { close(done) }) {
			<-done
		}
		if task.Err != nil || len(got) != size || len(bytes.Trim(got, string(got[:1]))) > 0 {
			t.Fatalf("%d bytes of several changes, %v", len(got), task.Err)
		}
	}
	close(stop)
	<-stopped
}

// A string moves to blocks when its deadline is first extended, so that later extensions do not copy it.
func TestExtendedDeadlineLeavesALongValueInPlace(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.LongBytes = DefaultOptions().LongBytes
	s, key, value := open(t, o), object.Key{Name: "session"}, bytes.Repeat([]byte("0123456789"), 10_000)
	defer closeStore(t, s)
	do(t, s, key, func(access *Access) { kind.Set(access.Edit(key), value, false) })
	for i, inBlocks := range []bool{false, true, true} {
		deadline := int64(1<<50 + i)
		do(t, s, key, func(access *Access) { access.Edit(key).SetDeadline(deadline) })
		stored, err := s.Peek(key)
		if err != nil || stored.HasTree() != inBlocks || stored.Deadline() != deadline {
			t.Fatalf("deadline %d: in blocks %v, %v", i, stored.HasTree(), err)
		}
		if whole, err := s.Get(key); err != nil || !bytes.Equal(kind.Value(whole), value) {
			t.Fatalf("deadline %d: the value has changed, %v", i, err)
		}
	}
}
