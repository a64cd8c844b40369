package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/text"
)

// pieceRows counts the rows of pieces, and the drop markers.
func pieceRows(t *testing.T, s *Store) (rows, notes int) {
	t.Helper()
	for {
		n, err := s.generations.Drop(s.shards.AwaitBatches)
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			break
		}
	}
	iter, err := s.disk.Iter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for ok := iter.Seek([]byte(row.CellsPrefix)); ok &&
		bytes.Compare(iter.Key(), []byte(row.LocalPrefix)) < 0; ok = iter.Next() {
		rows++
	}
	start, end := row.LocalRange(row.TagDropped)
	for ok := iter.Seek(start); ok && bytes.Compare(iter.Key(), end) < 0; ok = iter.Next() {
		notes++
	}
	if err := iter.Close(); err != nil {
		t.Fatal(err)
	}
	return rows, notes
}

// about reports that two sizes differ by no more than the lengths of the payloads take.
func about(a, b int) bool { return max(a, b)-min(a, b) <= 16 }

// piecesIn is the number of pieces that a store has of a row, or of blocks.
func piecesIn(stored []byte, s *Store) int {
	p, _ := row.PiecesOf(stored)
	size := s.options.RowBytes / row.PiecesOfRow
	if p.Text {
		size = text.BlockBytes
	}
	return (p.Size + size - 1) / size
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// TestPiecesSurviveCrashes overwrites and removes values that are longer than a row and some that are not, and crashes.
// What is there then is whole, no older than the last sync, found in every way of reading, and nothing else is left of
// the pieces.
func TestPiecesSurviveCrashes(t *testing.T) {
	w := &piecesEnv{rng: rand.New(rand.NewPCG(5, 6))}
	fs := disktest.NewCrashable()
	for round := range 12 {
		o := testOptions(t, fs)
		o.RowBytes, o.CacheBytes = 200, 1<<16
		s := open(t, o)
		pieces := 0
		for i := range w.synced {
			pieces += w.check(t, s, i)
		}
		if rows, notes := pieceRows(t, s); rows != pieces || notes != 0 {
			t.Fatalf("round %d: %d rows of pieces and %d notes, want %d and 0", round, rows, notes, pieces)
		}
		verifySummaries(t, s)
		stop, stopped := make(chan struct{}), make(chan struct{})
		go func() { // a generation being written has a drop marker, but must not be dropped
			defer close(stopped)
			for !isClosed(stop) {
				if _, err := s.generations.Drop(s.shards.AwaitBatches); err != nil {
					t.Error(err)
				}
			}
		}()
		w.writeSome(t, s)
		close(stop)
		<-stopped
		if round%4 != 3 {
			fs = disktest.Crash(fs, w.rng.IntN(101), w.rng)
		} else {
			w.synced = w.written
		}
		closeStore(t, s)
	}
}

// piecesEnv knows what a store may hold after a crash.
type piecesEnv struct {
	rng             *rand.Rand
	write           int     // the number of the last write
	synced, written [20]int // by key: the write that it had at the last sync, and its last
}

// cell is where a key has its value. A string has blocks, and any other cell pieces.
func (w *piecesEnv) cell(key int) object.CellName {
	if key%2 == 0 {
		return cell
	}
	return "\x02field"
}

// text returns the value of a write; "" means a removal.
func (w *piecesEnv) text(write int) string {
	if write%7 == 0 {
		return ""
	}
	return strings.Repeat(fmt.Sprintf("%06d", write), 1+write%331)
}

// writeSome writes and removes keys, and syncs now and then.
func (w *piecesEnv) writeSome(t *testing.T, s *Store) {
	t.Helper()
	for range 100 {
		w.write++
		i := w.rng.IntN(len(w.written))
		key := object.Key{Name: fmt.Sprint("k", i)}
		do(t, s, key, func(access *Access) {
			if v := w.text(w.write); v != "" {
				access.Edit(key).Put(w.cell(i), []byte(v))
			} else {
				access.Edit(key).Clear()
			}
		})
		w.written[i] = w.write
		if w.rng.IntN(30) == 0 {
			if err := s.Sync(); err != nil {
				t.Fatal(err)
			}
			w.synced = w.written
		}
	}
}

// check reads a key in every way after a start, and returns the number of its pieces.
func (w *piecesEnv) check(t *testing.T, s *Store, i int) int {
	t.Helper()
	key := object.Key{Name: fmt.Sprint("k", i)}
	got, n, cell := "", 0, w.cell(i)
	if o, err := s.Get(key); err != nil {
		t.Fatal(err)
	} else if o != nil && o.Cell(cell) != nil {
		got = string(o.Cell(cell).Newest().Value())
	}
	if got != "" {
		if _, err := fmt.Sscanf(got[:6], "%d", &n); err != nil {
			t.Fatal(err)
		}
	}
	synced := w.synced[i]
	if got != w.text(n) || got != "" && n < synced || got == "" && synced%7 != 0 && w.written[i] == synced {
		t.Fatalf("key %d has %d bytes of write %d, synced %d", i, len(got), n, synced)
	}
	seen := 0
	all := &object.SlotSet{}
	all.Add(key.Slot())
	err := s.Scan(all, Cursor{}, func(_ Cursor, other object.Key, o *object.Object) bool {
		if other == key && o.Cell(cell) != nil && about(o.Cut+len(o.Cell(cell).Newest().Value()), len(got)) {
			seen++
		}
		return true
	})
	if err != nil || (got != "") != (seen == 1) {
		t.Fatalf("a scan finds %d times %d bytes: %v", seen, len(got), err)
	}
	snap, err := s.Snapshot(key)
	if err != nil {
		t.Fatal(err)
	}
	if c := snap.Object; got != "" && (c == nil || string(c.Cell(cell).Newest().Value()) != got) {
		t.Fatalf("a snapshot has another value")
	}
	if err := snap.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := s.keys.Read(key, false) // the context alone may be too long for a row
	if err != nil {
		t.Fatal(err)
	}
	w.synced[i], w.written[i] = n, n
	return piecesIn(r.Row(), s)
}

// TestLongRowsAreReadInBackground reads an uncached value that is longer than a row. The caller does not block, others
// can read its digest meanwhile, and afterwards it is cached.
func TestLongRowsAreReadInBackground(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.RowBytes = 1000
	s := open(t, o)
	want := strings.Repeat("long", 5000)
	put(t, s, "k", want)
	put(t, s, "short", "v")
	key := object.Key{Name: "k"}
	digest, err := s.Digest(key)
	if err != nil {
		t.Fatal(err)
	}
	closeStore(t, s)
	s = open(t, o)
	defer closeStore(t, s)
	if d, err := s.Digest(key); err != nil || d != digest {
		t.Fatalf("digest %x, %v; want %x", d, err, digest)
	}
	read := func(name string) (got string, atOnce bool) {
		key := object.Key{Name: name}
		done := make(chan struct{})
		task := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
			if o := access.Object(key); o != nil && access.Failed() == nil {
				got = string(o.Cell(cell).Newest().Value())
			}
		})}
		if atOnce = s.Read([]*Task{task}, func() { close(done) }); !atOnce {
			<-done
		}
		if task.Err != nil {
			t.Fatal(task.Err)
		}
		return got, atOnce
	}
	if got, atOnce := read("short"); got != "v" || !atOnce {
		t.Errorf("a short value is %q, read at once: %v", got, atOnce)
	}
	if got, atOnce := read("k"); got != want || atOnce {
		t.Errorf("a long value has %d bytes, read at once: %v", len(got), atOnce)
	}
	s.shards.AwaitBatches() // takes what was read into the cache
	s.cache.Wait()
	if got, atOnce := read("k"); got != want || !atOnce {
		t.Errorf("the second time it has %d bytes, read at once: %v", len(got), atOnce)
	}
}
