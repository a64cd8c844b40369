package antientropy

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// harness is a set of stores, each with a Repairer, that call each other without a network. All replicate every slot.
// Tests that let time pass run in a synctest bubble, so sleeps use its fake clock.
type harness struct {
	t      testing.TB
	table  *ring.Table
	nodes  []*harnessNode
	config Settings
	// without disables rules of reaping, from the next start of a node.
	without Rule

	mu   sync.Mutex // guards the fields below
	down map[ring.NodeID]bool
	// intercept, if set, is called before every request is served, and may refuse it.
	intercept func(from, to ring.NodeID, kind uint8) error
}

type harnessNode struct {
	*Repairer
	id    ring.NodeID
	store *engine.Store
	fs    *disktest.Mem
	w     *harness
	hints bool
	// wall is the clock of the store.
	wall atomic.Pointer[func() time.Time]
}

const (
	testTimeout = 2 * time.Second
	testOldest  = testTimeout + 60*time.Millisecond
)

// newHarness makes n nodes with stores on disks that can crash, or in memory if disks is false.
func newHarness(t testing.TB, n int, disks bool, without ...Rule) *harness {
	w := &harness{
		t: t, down: map[ring.NodeID]bool{}, config: Settings{Rate: 64 << 20, Timeout: testTimeout, Oldest: testOldest},
	}
	for _, rule := range without {
		w.without |= rule
	}
	var members []ring.Node
	for i := range n {
		node := &harnessNode{id: ring.NodeID(fmt.Sprintf("%040x", i+1)), w: w}
		node.setClock(time.Now)
		if disks {
			node.fs = disktest.NewCrashable()
		}
		w.nodes = append(w.nodes, node)
		members = append(members, ring.Node{ID: node.id, Weight: 1, State: ring.Member})
	}
	w.table = ring.Build(members, 16, n)
	for _, node := range w.nodes {
		node.start()
	}
	t.Cleanup(func() {
		for _, node := range w.nodes {
			if err := node.store.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return w
}

func (n *harnessNode) start() {
	o := engine.DefaultOptions()
	if n.fs != nil {
		o.Dir, o.FS = "/data", n.fs
	}
	o.Shards, o.Sync, o.CacheBytes, o.MaxWhole = 1, engine.SyncNever, 8<<20, 1<<20
	o.Now = func() time.Time { return (*n.wall.Load())() }
	o.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	o.Random = rand.New(rand.NewPCG(rand.Uint64(), 0))
	var err error
	if n.store, err = engine.Open(o); err != nil {
		n.w.t.Fatal(err)
	}
	n.Repairer = New(Options{
		Self: n.id, Store: n.store, Peers: harnessPeers{n}, Ring: func() *ring.Table { return n.w.table },
		Settings: func() Settings { return n.w.config }, Now: time.Now, Logger: o.Logger,
		Hints: func(object.Key) bool { return n.hints }, Without: n.w.without,
		InDoubt: func(object.Key) bool { return false }, BeforeReap: func(object.Key) {}, Clean: func([]object.Key) {},
		AwaitRoom: func() {}, Regions: noRegions{},
	})
}

// noRegions is the Regions of a cluster without links.
type noRegions struct{}

func (noRegions) MayReap(object.Key, causal.Time) bool { return true }

func (noRegions) ConfirmReap(_ context.Context, keys []object.Key) []bool {
	return slices.Repeat([]bool{true}, len(keys))
}

func (n *harnessNode) setClock(wall func() time.Time) { n.wall.Store(&wall) }

// crash drops what a node's store has not synced, and starts it again.
func (n *harnessNode) crash() {
	left := disktest.Crash(n.fs, 0, nil)
	_ = n.store.Close()
	n.fs = left
	n.start()
}

// harnessPeers connects one node to the others.
type harnessPeers struct{ from *harnessNode }

func (p harnessPeers) Up(id string) bool {
	w := p.from.w
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.down[ring.NodeID(id)] && !w.down[p.from.id]
}

func (p harnessPeers) Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply)) {
	w := p.from.w
	w.mu.Lock()
	meet := w.intercept
	w.mu.Unlock()
	go func() {
		err := error(transport.ErrNotSent)
		if p.Up(id) {
			err = nil
			if began := time.Now(); meet != nil {
				if err = meet(p.from.id, ring.NodeID(id), kind); time.Since(began) > timeout {
					err = transport.ErrTimeout
				}
			}
		}
		if err != nil {
			done(transport.Reply{Err: err})
			return
		}
		for _, n := range w.nodes {
			if string(n.id) != id {
				continue
			}
			out, err := n.Serve(p.from.id, kind, payload, 0)
			if err != nil {
				done(transport.Reply{Status: StatusRefused, Payload: []byte(err.Error())})
			} else {
				done(transport.Reply{Payload: out})
			}
		}
	}()
}

func (w *harness) setDown(i int, down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down[w.nodes[i].id] = down
}

type funcOf func(*engine.Access)

func (f funcOf) Run(access *engine.Access) { f(access) }

// change runs a txn function on a key in a node's store.
func (n *harnessNode) change(name string, f func(*engine.Access, object.Key)) *object.Object {
	key := object.Key{Name: name}
	task := &engine.Task{Slot: key.Slot(), Func: funcOf(func(access *engine.Access) { f(access, key) })}
	done := make(chan struct{})
	if !n.store.Do([]*engine.Task{task}, func() { close(done) }) {
		<-done
	}
	if task.Err != nil {
		n.w.t.Fatal(task.Err)
	}
	return n.get(name)
}

const cell object.CellName = "\x01"

func (n *harnessNode) set(name, value string) *object.Object {
	return n.change(name, func(access *engine.Access, key object.Key) { access.Edit(key).Put(cell, []byte(value)) })
}

func (n *harnessNode) del(name string) *object.Object {
	return n.change(name, func(access *engine.Access, key object.Key) { access.Edit(key).Clear() })
}

func (n *harnessNode) merge(name string, o *object.Object) {
	n.change(name, func(access *engine.Access, key object.Key) { access.Merge(key, o) })
}

func (n *harnessNode) forget(name string) {
	n.change(name, func(access *engine.Access, key object.Key) { access.Forget(key) })
}

// get is what the node's store has of a key; nil when it has nothing.
func (n *harnessNode) get(name string) *object.Object {
	o, err := n.store.Get(object.Key{Name: name})
	if err != nil {
		n.w.t.Fatal(err)
	}
	return o
}

// value is the newest value that the node's store has of a key, "-" for none.
func (n *harnessNode) value(name string) string {
	if o := n.get(name); o != nil && o.Cell(cell) != nil {
		return string(o.Cell(cell).Newest().Payload)
	}
	return "-"
}

// everywhere merges an object into all stores.
func (w *harness) everywhere(name string, o *object.Object) {
	for _, n := range w.nodes {
		n.merge(name, o)
	}
}

// exchangeWith makes one exchange of everything.
func (n *harnessNode) exchangeWith(peer *harnessNode) error {
	return n.do(context.Background(), &job{peer: peer.id, slots: everySlot(), whole: true})
}

// alike reports whether all stores have equal trees.
func (w *harness) alike() bool {
	for slot := range object.Slot(object.Slots) {
		for _, n := range w.nodes[1:] {
			if n.store.Tree(slot) != w.nodes[0].store.Tree(slot) {
				return false
			}
		}
	}
	return true
}

// versionOf is an object of one value under an actor of no store here.
func versionOf(actor, time uint64, value string) *object.Object {
	e := object.NewEdit(nil,
		causal.Dot{Node: causal.Node(actor), Birth: causal.Time(time), Time: causal.Time(time)})
	e.Put(cell, []byte(value))
	o, _ := e.Finish()
	return o
}
