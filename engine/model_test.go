package engine

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// The model test runs random schedules of one object on several real stores: adds, removals and clears at any of them;
// deltas that are lost, late or out of order; joins; a store that hands the object over and forgets it; a store that
// crashes and loses what it had not synced. Each store may also keep a hint of the object, write to that instead,
// deliver it and forget it (hint_model_test.go). An oracle follows which write truly knew of which.
//
// Afterwards all stores join until nothing changes. Then all objects must be equal, and an add must be alive just when
// no operation that knew it removed it, unless no store that knew it is left.

type modelStore struct {
	*Store
	fs    *disktest.Mem
	knows map[causal.Dot]bool // what the store truly has applied
	// synced is knows as of the latest sync: what a crash goes back to.
	synced map[causal.Dot]bool
	// hinted is what it truly has applied to its hint of the key, hintedSynced the same as of the latest sync.
	hinted, hintedSynced map[causal.Dot]bool
	// mark is the end of its latest operation.
	mark SyncMark
}

type modelOp struct {
	kind   string // add, remove, clear
	cell   object.CellName
	killed []causal.Dot // the adds it knew and removed
}

type model struct {
	t      *testing.T
	rng    *rand.Rand
	now    atomic.Int64 // milliseconds since the start
	stores []*modelStore
	flight []modelDelta
	ops    map[causal.Dot]*modelOp
	inline int // Options.InlineBytes
	long   int // Options.LongBytes
	tight  bool
}

type modelDelta struct {
	to, from int
	delta    *object.Delta
}

func deltaOf(t *testing.T, c Change) *object.Delta {
	d, err := object.DecodeDelta(c.Delta)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var modelKey = object.Key{Name: "k"}

func (m *model) options(fs *disktest.Mem) Options {
	o := DefaultOptions()
	o.Dir, o.FS, o.Shards, o.CacheBytes = "/s", fs, 1, 1<<20
	o.WholeCells, o.InlineBytes, o.LongBytes = -1, m.inline, m.long
	o.Logger = slog.New(slog.DiscardHandler)
	o.Random = rand.New(rand.NewPCG(m.rng.Uint64(), 1))
	o.Now = func() time.Time { return time.UnixMilli(1_700_000_000_000 + m.now.Load()) }
	o.MaxSiblings, o.MaxDrift = 0, time.Hour // crashes in quick succession and jumps back put a store far ahead
	if m.tight {
		return tight(o, 256)
	}
	return o
}

func (m *model) open(fs *disktest.Mem) *Store {
	s, err := Open(m.options(fs))
	if err != nil {
		m.t.Fatal(err)
	}
	return s
}

// do runs a txn function at a store. If that raises the clock's ceiling, all earlier writes are synced.
func (m *model) do(i int, f func(*Access)) *Task { return m.doFor(i, nil, f) }

// doFor is do for a fallback task.
func (m *model) doFor(i int, standsFor []Owner, f func(*Access)) *Task {
	task := &Task{Slot: modelKey.Slot(), Func: funcOf(f), FallbackFor: standsFor}
	m.watch(i, func() {
		finish(m.stores[i].Store, task)
	})
	if task.Err != nil {
		m.t.Fatal(task.Err)
	}
	return task
}

// watch runs what may raise the ceiling of a store's clock, and with that syncs.
func (m *model) watch(i int, f func()) {
	m.stores[i].noteBackgroundSync()
	ceiling := m.ceiling(i)
	f()
	m.stores[i].mark = m.stores[i].SyncMark()
	synctest.Wait()
	if m.ceiling(i) != ceiling {
		m.stores[i].noteSynced()
	}
}

func (m *model) ceiling(i int) causal.Time { return m.stores[i].Lineage().Ceiling }

func (m *model) raw(i int) *object.Object {
	o, err := m.stores[i].Whole(modelKey)
	if err != nil {
		m.t.Fatal(err)
	}
	if o == nil {
		o = &object.Object{}
	}
	return o
}

// write runs one operation at a store, and puts its delta on the way to most of the others.
func (m *model) write(i int) {
	s := m.stores[i]
	op := m.draw(s.knows)
	task := m.do(i, op.run)
	encoded := task.Changes[0].Delta
	delta := deltaOf(m.t, task.Changes[0])
	m.ops[delta.Dot] = op
	s.knows[delta.Dot] = true
	for j := range m.stores {
		if j != i && m.rng.IntN(10) < 7 {
			d, err := object.DecodeDelta(bytes.Clone(encoded))
			if err != nil {
				m.t.Fatal(err)
			}
			m.flight = append(m.flight, modelDelta{to: j, from: i, delta: d})
		}
	}
}

// draw is some operation of a store that knows these writes.
func (m *model) draw(knows map[causal.Dot]bool) *modelOp {
	op := &modelOp{kind: []string{"add", "add", "add", "remove", "clear"}[m.rng.IntN(5)]}
	op.cell = object.CellName("\x02" + string('a'+rune(m.rng.IntN(3))))
	for dot := range knows {
		if o := m.ops[dot]; o.kind == "add" && (op.kind == "clear" || o.cell == op.cell) {
			op.killed = append(op.killed, dot)
		}
	}
	return op
}

func (op *modelOp) run(access *Access) {
	e := access.Edit(modelKey)
	switch op.kind {
	case "add":
		e.Put(op.cell, []byte("x"))
	case "remove":
		e.Remove(op.cell)
	default:
		e.Clear()
	}
}

func (m *model) deliver() {
	if len(m.flight) == 0 {
		return
	}
	n := m.rng.IntN(len(m.flight))
	d := m.flight[n]
	m.flight = slices.Delete(m.flight, n, n+1)
	applied := false
	m.do(d.to, func(access *Access) { applied = access.Apply(modelKey, d.delta, nil) })
	if applied {
		m.stores[d.to].knows[d.delta.Dot] = true
	} else if m.rng.IntN(5) > 0 {
		m.join(d.to, d.from)
	}
}

// join merges what store j holds into store i.
func (m *model) join(i, j int) {
	theirs := m.raw(j)
	if len(theirs.Context) == 0 {
		return
	}
	o, err := object.Decode(object.Append(nil, theirs))
	if err != nil {
		m.t.Fatal(err)
	}
	m.do(i, func(access *Access) { access.Merge(modelKey, o) })
	for dot := range m.stores[j].knows {
		m.stores[i].knows[dot] = true
	}
}

func (m *model) sync(i int) {
	if err := m.stores[i].Sync(); err != nil {
		m.t.Fatal(err)
	}
	m.stores[i].noteSynced()
}

// noteSynced notes that all that the store has applied is on disk.
func (s *modelStore) noteSynced() {
	s.synced, s.hintedSynced = cloneSet(s.knows), cloneSet(s.hinted)
}

// noteBackgroundSync calls noteSynced if a checkpoint or the timer has synced the latest operation.
func (s *modelStore) noteBackgroundSync() {
	synctest.Wait()
	if s.Synced(s.mark) {
		s.noteSynced()
	}
}

func (m *model) crash(i int) {
	s := m.stores[i]
	s.noteBackgroundSync()
	crashed := disktest.Crash(s.fs, 0, nil)
	if err := s.Close(); err != nil {
		m.t.Fatal(err)
	}
	s.fs, s.Store = crashed, m.open(crashed)
	s.knows, s.hinted = cloneSet(s.synced), cloneSet(s.hintedSynced)
}

// forget hands the object over to another store and drops it.
func (m *model) forget(i, j int) {
	m.join(j, i)
	m.do(i, func(access *Access) { access.Forget(modelKey) })
	m.stores[i].knows = map[causal.Dot]bool{}
	m.sync(i)
}

func cloneSet(in map[causal.Dot]bool) map[causal.Dot]bool {
	out := make(map[causal.Dot]bool, len(in))
	for k := range in {
		out[k] = true
	}
	return out
}

func (m *model) check() error {
	for i := range m.stores {
		for j := range i {
			a, b := m.raw(i), m.raw(j)
			if a.Context.Equal(b.Context) && !sameCells(a, b) {
				return fmt.Errorf("stores %d and %d have equal contexts and unequal objects", i, j)
			}
		}
	}
	for i := range m.stores {
		m.deliverHint(i, i)
	}
	known := map[causal.Dot]bool{}
	for _, s := range m.stores {
		for dot := range s.knows {
			known[dot] = true
		}
	}
	for range 2 {
		for i := range m.stores {
			for j := range m.stores {
				if i != j {
					m.join(i, j)
				}
			}
		}
	}
	final := m.raw(0)
	for i := range m.stores {
		if o := m.raw(i); !o.Context.Equal(final.Context) || !sameCells(o, final) {
			return fmt.Errorf("store %d is not equal to store 0 after joining all", i)
		}
		checkTrees(m.t, m.stores[i].Store)
	}
	live := map[causal.Dot]bool{}
	for _, c := range final.Cells {
		for _, v := range c.Versions {
			live[v.Dot] = true
		}
	}
	removed, removedForSure := map[causal.Dot]bool{}, map[causal.Dot]bool{}
	for dot, op := range m.ops {
		for _, k := range op.killed {
			removed[k] = true
			if known[dot] {
				removedForSure[k] = true
			}
		}
	}
	for dot, op := range m.ops {
		switch {
		case op.kind != "add" || !known[dot]:
		case !removed[dot] && !live[dot]:
			return fmt.Errorf("the add %v is lost", dot)
		case removedForSure[dot] && live[dot]:
			return fmt.Errorf("the removed add %v came back", dot)
		}
	}
	return nil
}

func sameCells(a, b *object.Object) bool {
	return slices.EqualFunc(a.Cells, b.Cells, func(x, y object.Cell) bool {
		return x.Name == y.Name && slices.EqualFunc(x.Versions, y.Versions, func(v, w causal.Version) bool {
			return v.Dot == w.Dot && bytes.Equal(v.Payload, w.Payload)
		})
	})
}

func runModel(t *testing.T, seed uint64, txns, inline int) error {
	long := []int{50, 1 << 20}[seed%2]
	m := &model{
		t: t, inline: inline, long: long, rng: rand.New(rand.NewPCG(seed, 0)),
		ops: map[causal.Dot]*modelOp{}, tight: seed%8 >= 6,
	}
	for range 2 + m.rng.IntN(3) {
		fs := disktest.NewCrashable()
		m.stores = append(m.stores, &modelStore{
			Store: m.open(fs), fs: fs, knows: map[causal.Dot]bool{}, synced: map[causal.Dot]bool{},
			hinted: map[causal.Dot]bool{}, hintedSynced: map[causal.Dot]bool{},
		})
	}
	defer func() {
		for _, s := range m.stores {
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}()
	for range txns {
		if m.tight {
			time.Sleep(25 * time.Millisecond) // eviction pauses when it cannot free enough
		}
		synctest.Wait()
		// The wall clock mostly moves on, and now and then jumps back.
		m.now.Add(m.rng.Int64N(5))
		if m.rng.IntN(20) == 0 {
			m.now.Add(-1000)
		}
		i := m.rng.IntN(len(m.stores))
		j := (i + 1 + m.rng.IntN(len(m.stores)-1)) % len(m.stores)
		switch x := m.rng.IntN(100); {
		case x < 30:
			m.write(i)
		case x < 38:
			m.writeHint(i, j)
		case x < 41:
			m.keepHint(i, j)
		case x < 45:
			m.deliverHint(i, j)
		case x < 78:
			m.deliver()
		case x < 81:
			m.join(i, j)
		case x < 84:
			m.copy(i, j)
		case x < 91:
			m.sync(i)
		case x < 95:
			m.forget(i, j)
		default:
			m.crash(i)
		}
	}
	return m.check()
}

func TestModel(t *testing.T) {
	schedules := uint64(200)
	if !testkit.Soak {
		schedules = 40
	}
	// With every cell in a tree, with a tree from the third cell on, and with all cells inline.
	for _, inline := range []int{-1, 0, 1 << 20} {
		for seed := range schedules {
			// In a bubble, background work ends between two operations, so the oracle knows what is synced.
			synctest.Test(t, func(t *testing.T) {
				if err := runModel(t, seed, 50, inline); err != nil {
					t.Fatalf("schedule %d, inline %d: %v", seed, inline, err)
				}
			})
		}
	}
}
