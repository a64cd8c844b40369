package serial

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// The tests run real Services on real stores, on fake time. The network and the failure detector are far worse than
// real ones: any message may be lost or overtaken, and any node may be suspected or chosen as leader.

const machines = 5

var settings = coordinator.Settings{
	Quorum: ring.Quorum{R: 2, W: 2}, HedgeDelay: 5 * time.Millisecond, Timeout: 300 * time.Millisecond,
}

// machine is what outlasts a world, because opening a store takes longer than a schedule.
type machine struct {
	store *engine.Store
	skew  atomic.Int64
}

func openMachines(t *testing.T) (all [machines]*machine) {
	for i := range all {
		m, o := &machine{}, engine.DefaultOptions()
		o.Shards, o.InlineBytes, o.Logger = 1, paddedBytes, slog.New(slog.DiscardHandler)
		o.Now = func() time.Time { return time.Now().Add(time.Duration(m.skew.Load())) }
		store, err := engine.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		m.store, all[i] = store, m
	}
	return all
}

type funcOf func(*engine.Access)

func (f funcOf) Run(access *engine.Access)   { f(access) }
func (funcOf) NodeOf(object.Key) causal.Node { return engine.SerialNode }
func (funcOf) Exclusive(object.Key) bool     { return true }

func (m *machine) do(key object.Key, f funcOf) {
	m.store.Run(&engine.Task{Slot: key.Slot(), Func: f})
}

func (m *machine) erase() {
	for _, key := range keys {
		m.do(key, func(access *engine.Access) { access.Forget(key) })
	}
}

func (m *machine) mergeFrom(other *machine, key object.Key) {
	if o, _ := other.store.Whole(key); o != nil {
		m.do(key, func(access *engine.Access) { access.Merge(key, o) })
	}
}

// odds are the probabilities of faults, in percent.
type odds struct{ late, lost, suspected, misrouted, slowSync int }

// level says to which Service a world's clients send their requests.
type level uint8

const (
	onlySerial level = iota
	onlyOrdered
	mixed // to either, unless a pattern decides
)

// world is one cluster.
type world struct {
	t            *testing.T
	nodes        [machines]*node
	scripted     bool // there is no recovery in the background
	level        level
	keepsExpired atomic.Bool
	noFetches    atomic.Bool
	syncsEach    atomic.Bool // as under appendfsync always

	mu       sync.Mutex // guards the fields below, and those of nodes and processes
	rng      *rand.Rand
	odds     odds
	cut      [machines][machines]bool
	silent   [machines]time.Time // until then others suspect the node, and its answers wait
	views    []viewOf
	patterns []string // of the next view
}

// viewOf is the arguments of Service.Update.
type viewOf struct {
	table   *ring.Table
	records []membership.Record
}

// node is a member, across its restarts.
type node struct {
	*machine
	index      int
	storeID    causal.Node
	synced     map[string][]byte
	history    uint64
	view       int // index into world.views
	incomplete bool
	process    *process
	restarting chan struct{} // a lock
}

func idOf(index int) ring.NodeID { return ring.NodeID(strconv.Itoa(index)) }

func indexOf[T ~string](id T) int { return int(id[0] - '0') }

// newWorld starts the nodes. The seed 0 is for scripted tests.
func newWorld(t *testing.T, all [machines]*machine, seed uint64, table *ring.Table, to level) *world {
	w := &world{t: t, level: to, scripted: seed == 0, rng: rand.New(rand.NewPCG(seed, 0))}
	for i, m := range all {
		m.erase()
		m.skew.Store(0)
		w.nodes[i] = &node{
			machine: m, index: i, storeID: causal.Node(w.rng.Uint64()), synced: map[string][]byte{},
			restarting: make(chan struct{}, 1),
		}
	}
	w.patterns = [][]string{onlySerial: {"p*"}, onlyOrdered: nil, mixed: {keyA.Name, lease.Name}}[to]
	w.addView(table)
	for _, n := range w.nodes {
		w.start(n)
	}
	return w
}

func (w *world) close() {
	for _, n := range w.nodes {
		w.stop(n)
	}
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) intN(n int) (x int) {
	w.locked(func() { x = w.rng.IntN(n) })
	return x
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.intN(int(d))) }

func (w *world) chance(percent *int) (hit bool) {
	w.locked(func() { hit = *percent > 0 && w.rng.IntN(100) < *percent })
	return hit
}

func (w *world) processOf(index int) (p *process) {
	w.locked(func() { p = w.nodes[index].process })
	return p
}

// addView adds a view with the current stores, which no node knows yet. mu must be held, if there are goroutines.
func (w *world) addView(table *ring.Table) {
	v, patterns := viewOf{table: table}, membership.PatternsOf(w.patterns)
	version := uint64(len(w.views) + 1)
	if n := len(w.views); n > 0 && w.views[n-1].records[0].SerialKeys == patterns {
		version = w.views[n-1].records[0].PatternsVersion
	}
	for _, n := range w.nodes {
		r := membership.Record{ID: idOf(n.index), Store: n.storeID, SerialKeys: patterns}
		r.PatternsVersion = version
		v.records = append(v.records, r)
	}
	w.views = append(w.views, v)
}

// learn advances a node to a view. mu must be held.
func (w *world) learn(n *node, view int) {
	n.view = max(n.view, view)
	n.process.service.Update(w.views[n.view].table, w.views[n.view].records)
}

func (w *world) start(n *node) {
	p := &process{Store: n.store, w: w, n: n}
	w.locked(func() {
		p.id, p.number, p.meta = n.storeID, w.rng.Uint64(), maps.Clone(n.synced)
		if clean := !w.scripted && !n.incomplete && p.number%2 == 0; !clean || n.history == 0 { // see process.Do
			n.history = p.number
		}
		p.history = n.history
	})
	p.ctx, p.cancel = context.WithCancel(context.Background())
	c, err := New(Options{
		Self: idOf(n.index), Settings: func() coordinator.Settings { return settings }, Peers: p, Store: p,
		Runner: toyRunner{}, Coordinator: p, Gate: &p.gate,
		InFlight: &coordinator.InFlight{}, Missed: func(ring.NodeID, *engine.SlotSet) {},
		Routed:        func([]*coordinator.Command, ring.NodeID, bool) {},
		PublishEvents: func([]pubsub.Event) {}, Logger: slog.New(slog.DiscardHandler),
		KeepsExpired:  w.keepsExpired.Load,
		ExpireCommand: func(key object.Key) *coordinator.Command { return step{swap, key, ""}.command() },
	})
	if err != nil {
		w.t.Error(err)
	}
	s := c.Serial
	if w.level == onlyOrdered {
		s = c.Ordered
	}
	w.locked(func() {
		p.service, n.process = s, p
		w.learn(n, 0)
	})
	if !w.scripted {
		s.start(func() { s.Run(p.ctx) })
	}
}

func (w *world) stop(n *node) {
	p := w.processOf(n.index)
	w.locked(p.cancel)
	p.service.Close()
}

// restart crashes a node, which loses the votes that it has not synced, and calls whileDown.
func (w *world) restart(n *node, whileDown func()) {
	n.restarting <- struct{}{}
	w.stop(n)
	whileDown()
	w.start(n)
	<-n.restarting
}

// process is one run of a node. It implements Peers, Store and Coordinator.
type process struct {
	*engine.Store
	w         *world
	n         *node
	id        causal.Node
	number    uint64
	history   uint64
	gate      coordinator.Gate
	blocked   atomic.Int64 // keys
	refreshes atomic.Int64
	meta      map[string][]byte
	service   *Service
	ctx       context.Context
	cancel    func()
}

func (p *process) Node() causal.Node { return p.id }

func (p *process) EachMeta(prefix string, visit func(string, []byte) error) error {
	for name, value := range p.meta {
		if value == nil || !strings.HasPrefix(name, prefix) {
			continue
		}
		if err := visit(name, value); err != nil {
			return err
		}
	}
	return nil
}

func (p *process) WriteMeta(name string, value []byte) error {
	p.w.locked(func() { p.meta[name] = slices.Clone(value) })
	return nil
}

func (p *process) Sync() error {
	p.Sleep(p.w.upTo(time.Millisecond))
	if p.w.chance(&p.w.odds.slowSync) {
		p.Sleep(p.w.upTo(settings.Timeout / 2))
	}
	return p.flush()
}

func (p *process) SyncsEach() bool { return p.w.syncsEach.Load() }

// Do makes the votes on ordinary keys survive a crash of the process. If they are to be synced, only a forced change
// does that: it follows them in a real node's log, so no crash keeps the change and loses them.
func (p *process) Do(tasks []*engine.Task, done func()) bool {
	forces := func(t *engine.Task) bool { return !t.Unforced && len(t.Func.(*slotChanges).changes) > 0 }
	if p.w.level != onlySerial && (!p.SyncsEach() || slices.ContainsFunc(tasks, forces)) && p.flush() != nil {
		tasks[0].Err = engine.ErrClosed
		return true
	}
	return p.Store.Do(tasks, done)
}

func (p *process) flush() (err error) {
	p.w.locked(func() {
		err = p.ctx.Err()
		if err == nil {
			maps.Copy(p.n.synced, p.meta)
		}
	})
	return err
}

func (p *process) Context() context.Context           { return p.ctx }
func (p *process) Sleep(d time.Duration) bool         { return throttle.Sleep(p.ctx, d) == nil }
func (p *process) Speaks(string, uint8) bool          { return true }
func (p *process) SpeaksOnlyBelow(string, uint8) bool { return false }
func (p *process) AllSpeak(uint8) bool                { return true }
func (p *process) MissedSwap(time.Time) bool          { return false }
func (p *process) Reconnecting() bool                 { return false }
func (p *process) IsSlow(ring.NodeID) bool            { return false }
func (p *process) Probe(string)                       {}
func (p *process) Suspect(string, time.Duration)      {}

func (p *process) NeedsBootstrap() (incomplete bool) {
	p.w.locked(func() { incomplete = p.n.incomplete })
	return incomplete
}

// IsBootstrapping is only a hint, which random schedules do without.
func (p *process) IsBootstrapping(id ring.NodeID) (is bool) {
	if p.w.scripted {
		p.w.locked(func() {
			is = slices.ContainsFunc(p.w.nodes[:], func(n *node) bool { return n.incomplete && idOf(n.index) == id })
		})
	}
	return is
}

func (p *process) IsReachable(id ring.NodeID) bool {
	return id == idOf(p.n.index) || (id != "" && p.w.silence(indexOf(id)) == 0 && !p.w.chance(&p.w.odds.suspected))
}

func (w *world) silence(node int) (left time.Duration) {
	w.locked(func() { left = max(0, time.Until(w.silent[node])) })
	return left
}

func (p *process) IsResponsive(id ring.NodeID) bool     { return p.IsReachable(id) }
func (p *process) IsHealthy(id ring.NodeID) bool        { return p.IsReachable(id) }
func (p *process) MaxSilence(ring.NodeID) time.Duration { return silentTicks * p.service.tick() }

func (p *process) CountReachable(nodes []ring.NodeID) int {
	return len(slices.DeleteFunc(slices.Clone(nodes), func(id ring.NodeID) bool { return !p.IsReachable(id) }))
}

func (p *process) FirstOf(nodes, tried []ring.NodeID, _ time.Duration) ring.NodeID {
	left := slices.DeleteFunc(slices.Clone(nodes), func(id ring.NodeID) bool { return slices.Contains(tried, id) })
	switch {
	case len(left) == 0:
		return ""
	case p.w.chance(&p.w.odds.misrouted):
		return left[p.w.intN(len(left))]
	}
	return left[0]
}

func (p *process) Agree(peer ring.NodeID, done func(bool)) {
	p.w.locked(func() {
		other := p.w.nodes[indexOf(peer)]
		p.w.learn(p.n, other.view)
		p.w.learn(other, p.n.view)
	})
	done(true)
}

// transmit delivers a message after a delay, or calls lost. It may also do both.
func (p *process) transmit(to int, deliver, lost func()) {
	w, cut := p.w, false
	w.locked(func() { cut = w.cut[p.n.index][to] })
	if cut || p.ctx.Err() != nil || w.chance(&w.odds.lost) {
		time.AfterFunc(w.upTo(5*time.Millisecond), lost)
		return
	}
	delay := w.upTo(time.Millisecond)
	if w.chance(&w.odds.late) {
		delay += w.upTo(100 * time.Millisecond)
		time.AfterFunc(w.upTo(2*delay+1), lost)
	}
	time.AfterFunc(delay, deliver)
}

func (p *process) CallBy(
	id string, kind uint8, view uint64, b []byte, limit time.Duration, done func(transport.Reply),
) {
	var ended atomic.Bool
	end := func(r transport.Reply) {
		if before := ended.Swap(true); !before {
			done(r)
		}
	}
	lost := func() { end(transport.Reply{Err: transport.ErrLost}) }
	timeout := time.AfterFunc(limit, lost)
	p.transmit(indexOf(id), func() {
		peer := p.w.processOf(indexOf(id))
		reset := context.AfterFunc(peer.ctx, lost)
		r := &transport.Request{Kind: kind, Payload: b, RingVersion: view}
		peer.service.serve(r, time.Now().Add(limit), func(r response) {
			reset()
			answer := func() { end(transport.Reply{Status: uint8(r.status), Payload: r.payload}) }
			if wait := p.w.silence(peer.n.index); wait > 0 {
				time.AfterFunc(wait, answer)
				return
			}
			timeout.Stop()
			peer.transmit(p.n.index, answer, lost)
		})
	}, lost)
}

func (p *process) Lagging() bool { return false }

func (p *process) Fetch(f coordinator.Fetch, done func(error)) {
	from, key := f.From, f.Key
	p.service.start(func() {
		p.Sleep(p.w.upTo(2 * time.Millisecond))
		var cut bool
		p.w.locked(func() { cut = p.w.cut[p.n.index][indexOf(from)] })
		if cut || p.w.chance(&p.w.odds.lost) || p.w.noFetches.Load() {
			done(transport.ErrLost)
			return
		}
		p.n.mergeFrom(p.w.nodes[indexOf(from)].machine, key)
		done(nil)
	})
}
