package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// stringChange is a SET, an INCR, a DEL or a merge.
type stringChange struct {
	key      object.Key
	value    []byte
	deadline int64
	deletes  bool
	theirs   *object.Object
	asLeader bool
}

func (c *stringChange) Keys(yield func(object.Key) bool) { yield(c.key) }

func (c *stringChange) Run(access *Access) {
	switch {
	case c.theirs != nil:
		if c.asLeader {
			access.MergeAsLeader()
		}
		access.Merge(c.key, c.theirs)
	case c.deletes:
		kind.Clear(access.Edit(c.key))
	case c.value == nil:
		if addition, _, err := kind.Add(access.Object(c.key), 1); err == nil {
			addition.Make(access.Edit(c.key))
		}
	default:
		e := access.Edit(c.key)
		if kind.Set(e, c.value, false); c.deadline != object.NoDeadline {
			e.SetDeadline(c.deadline)
		}
	}
}

// simpleChange is a stringChange that is tried on a simple key first.
type simpleChange struct {
	stringChange
	declined *int
}

func (c *simpleChange) Run(access *Access) {
	*c.declined++
	c.stringChange.Run(access)
}

func (c *simpleChange) RunSimple(access *SimpleAccess) bool {
	if c.theirs != nil {
		return access.Merge(c.theirs, c.asLeader)
	}
	switch o := access.Edit(); {
	case o == nil || c.deletes:
		return false
	case c.value == nil:
		_, ok := kind.AddSimple(o, 1)
		return ok
	default:
		ok := kind.SetSimple(o, c.value)
		if c.deadline != object.NoDeadline {
			o.SetDeadline(c.deadline)
		}
		return ok
	}
}

// outline describes an object without its times, since a declined write uses one up.
func outline(o *object.Object) (text string) {
	if o == nil {
		return "none"
	}
	for _, e := range o.Context {
		text += fmt.Sprintf("%x/%v ", e.Node, e.Birth == o.Birth)
	}
	return text + fmt.Sprintf("%d cells %.9q until %d", len(o.Cells), kind.Value(o), o.Deadline())
}

// twins is two replicas that have the same history as two others. The first pair tries its tasks on simple keys.
type twins struct {
	*testing.T
	options  [2][2]Options
	stores   [2][2]*Store
	notified [2][]string
	now      atomic.Int64

	tasks, declined int
}

func (w *twins) open(pair, replica int) {
	o := w.options[pair][replica]
	o.Now = func() time.Time { return time.UnixMilli(w.now.Load()) }
	s := open(w.T, o)
	s.SetObserver(func(changed []Observed, _ bool) {
		for _, c := range changed {
			w.notified[pair] = append(w.notified[pair], fmt.Sprint("changed ", c.Key, c.By, c.Digest != 0))
		}
	})
	s.SetWatcher(func(keys []object.Key) { w.notified[pair] = append(w.notified[pair], fmt.Sprint("woken ", keys)) })
	s.Observe(true)
	s.Watch(object.Key{Name: "d"})
	w.stores[pair][replica] = s
}

// run runs changes as one batch, and describes their results. For a merge it fills in the other replica's object.
func (w *twins) run(pair, replica int, changes []stringChange) (results []string) {
	s, tasks := w.stores[pair][replica], []*Task(nil)
	for i, c := range changes {
		if c.theirs != nil {
			if c.theirs, _ = w.stores[pair][1-replica].Get(c.key); c.theirs == nil {
				continue
			}
		}
		t := &Task{Slot: c.key.Slot(), Func: &c, Origin: uint64(i), Unreported: i%4 > 0}
		if tasks = append(tasks, t); pair == 0 {
			t.Func = &simpleChange{c, &w.declined}
			w.tasks++
		}
	}
	finish(s, tasks...)
	for _, t := range tasks {
		for _, c := range t.Changes {
			results = append(results, fmt.Sprint(c.Key, " ", outline(c.Object()), ", delta ", c.Delta != nil))
		}
		results = append(results, fmt.Sprint(t.Err))
	}
	slices.Sort(w.notified[pair])
	results, w.notified[pair] = append(results, w.notified[pair]...), nil
	for _, c := range changes {
		o, err := s.Get(c.key)
		results = append(results, fmt.Sprint(outline(o), err, s.ForeignMerges(c.key.Slot())))
	}
	expired := 0
	_, err := s.ScanExpired(nil, w.now.Load(), nil, 100, func(object.Key, *object.Object) { expired++ })
	return append(results, fmt.Sprint(err, expired, s.Deadlines(), s.Stats().Changes, s.Total(nil).Counts(0)))
}

// Tasks that run on simple keys leave the objects, changes, notifications and counts that they do otherwise.
func TestSimpleTasksAreLikeOthers(t *testing.T) {
	random, w := rand.New(rand.NewPCG(uint64(testkit.Seed), 0)), &twins{T: t}
	w.now.Store(1_700_000_000_000)
	for round := range testkit.Rounds(40, 1000) {
		for i := range 4 {
			o := DefaultOptions()
			if round%4 > 0 {
				o = testOptions(t, disktest.New())
			}
			o.WholeCells, o.Random = 2, rand.New(rand.NewPCG(uint64(i%2), 0)) // twins have the same id
			w.options[i/2][i%2] = o
			w.open(i/2, i%2)
		}
		for step := range 30 {
			w.now.Add(int64(1 + random.IntN(8)))
			replica, changes := random.IntN(2), randomStringChanges(random, w.now.Load())
			if got, want := w.run(0, replica, changes), w.run(1, replica, changes); !slices.Equal(got, want) {
				t.Fatalf("seed %d: simple\n%q, otherwise\n%q", testkit.Seed, got, want)
			}
			for pair := 0; step == 20 && round%4 > 0 && pair < 2; pair++ {
				closeStore(t, w.stores[pair][replica])
				w.open(pair, replica)
			}
		}
		for i := range 4 {
			verifySummaries(t, w.stores[i/2][i%2])
			closeStore(t, w.stores[i/2][i%2])
		}
	}
	if w.declined > w.tasks*3/4 || w.declined == 0 {
		t.Errorf("%d of %d tasks were declined", w.declined, w.tasks)
	}
}

func randomStringChanges(random *rand.Rand, now int64) (changes []stringChange) {
	values := [][]byte{nil, []byte("7"), []byte("7"), []byte("word"), {}, []byte(strings.Repeat("v", 300))}
	for range 1 + random.IntN(6) {
		key := object.Key{Name: string(rune('a' + random.IntN(4)))}
		c := stringChange{key: key, value: values[random.IntN(len(values))]}
		switch random.IntN(16) {
		case 0:
			c.deletes = true
		case 1:
			c.value = make([]byte, 5000)
		case 2, 3, 4, 5:
			c.deadline = now + int64(1+random.IntN(60))
		case 6, 7, 8, 9, 10, 11:
			c.theirs, c.asLeader = &object.Object{}, random.IntN(2) == 0
		}
		changes = append(changes, c)
	}
	return changes
}
