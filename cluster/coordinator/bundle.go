package coordinator

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// With more nodes than replicas no store gets all changes of a step. Should the node that runs it be lost while they go out, some stores would have theirs
// and others not. So another node, the keeper, has them all first, as a bundle. When it loses the sender it brings every change to its replicas.

const (
	// mostBundled bounds a bundle, in bytes. A larger step goes without.
	mostBundled = 8 << 20
	// mostKept bounds the bundles that a node keeps, in bytes.
	mostKept = 64 << 20
	// keepFor is for how long it keeps one whose end it has not heard of: the sender has brought all by then, or its hints have.
	keepFor = time.Minute
	// keepersTried is how many nodes are asked to keep a bundle. When none answers the step goes on without.
	keepersTried = 2
)

// entrusted is the bundle of a step, and the node that keeps it; empty for none.
type entrusted struct {
	keeper ring.NodeID
	id     uint64
}

// scatters reports whether the changes of a step go to different stores. mu is held.
func (b *batch) scatters() bool {
	var first []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		owners := o.owners()
		if first == nil {
			first = owners
		}
		if len(owners) != len(first) || slices.ContainsFunc(owners, func(id ring.NodeID) bool { return !slices.Contains(first, id) }) {
			return true
		}
	}
	return false
}

// entrust has another node keep the changes of a step before they are replicated, unless every store gets all of them.
func (b *batch) entrust() {
	b.mu.Lock()
	if len(b.c.Ring().Nodes()) == 1 || !b.scatters() {
		b.mu.Unlock()
		b.replicate()
		return
	}
	id := b.c.bundles.last.Add(1)
	m := &message{b: binary.AppendUvarint(nil, id)}
	var keepers []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		for j := range o.Changes {
			b.c.addChange(m, &o.Changes[j], effect{}, o.owners()...)
		}
		keepers = b.addKeepers(keepers, o)
	}
	b.mu.Unlock()
	if m.size() > mostBundled {
		keepers = nil
	}
	b.entrustTo(keepers, id, m)
}

// addKeepers adds nodes that can keep a bundle, up to as many as are tried. mu is held.
func (b *batch) addKeepers(keepers []ring.NodeID, o *op) []ring.NodeID {
	for _, id := range o.owners() {
		if id == b.c.Self || len(keepers) == keepersTried || slices.Contains(keepers, id) {
			continue
		}
		if peer := b.peer(id); peer.up && !peer.silent && b.c.Peers.SpeaksV20(string(id)) {
			keepers = append(keepers, id)
		}
	}
	return keepers
}

// entrustTo asks one after the other.
func (b *batch) entrustTo(keepers []ring.NodeID, id uint64, m *message) {
	if len(keepers) == 0 {
		b.replicate()
		return
	}
	keeper := keepers[0]
	patience := claimPatience*b.patience(keeper) + transport.Arrival(m.size())
	b.c.Peers.CallParts(string(keeper), KindBundle, 0, m.parts(nil), patience, func(reply transport.Reply) {
		if reply.Err != nil || reply.Status != StatusOK {
			b.entrustTo(keepers[1:], id, m)
			return
		}
		b.entrusted = entrusted{keeper, id}
		b.replicate()
	})
}

// release tells the keeper that all changes have their stores. Where that is not so it goes on keeping them.
func (e entrusted) release(b *batch) {
	if e.keeper == "" {
		return
	}
	for i := range b.ops {
		if b.ops[i].failed() {
			return
		}
	}
	b.c.Peers.CallParts(string(e.keeper), KindBundle, 0, [][]byte{binary.AppendUvarint(nil, e.id)}, b.settings.Timeout, func(transport.Reply) {})
}

// bundles are those that this node keeps for others.
type bundles struct {
	last atomic.Uint64 // the latest of this node's own

	mu   sync.Mutex // guards the rest
	of   map[string][]*bundle
	size int
}

type bundle struct {
	id    uint64
	at    time.Time
	items []byte        // as those of KindReplicate
	slots []object.Slot // of the items, once somebody has asked; see bundles.concern
}

// keep keeps a bundle, unless there is no room.
func (k *bundles) keep(from string, b *bundle) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(old *bundle) bool { return old.id == b.id || b.at.Sub(old.at) > keepFor })
	if k.size+len(b.items) > mostKept {
		return false
	}
	if k.of == nil {
		k.of = map[string][]*bundle{}
	}
	k.of[from] = append(k.of[from], b)
	k.size += len(b.items)
	return true
}

// drop drops bundles of a node. mu is held.
func (k *bundles) drop(from string, over func(*bundle) bool) {
	rest := slices.DeleteFunc(k.of[from], func(b *bundle) bool {
		if !over(b) {
			return false
		}
		k.size -= len(b.items)
		return true
	})
	if len(rest) == 0 {
		delete(k.of, from)
		return
	}
	k.of[from] = rest
}

// end ends the keeping of a bundle.
func (k *bundles) end(from string, id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(b *bundle) bool { return b.id == id })
}

// take gives up all bundles of a node that was lost, for them to be brought.
func (k *bundles) take(from string, now time.Time) (out []*bundle) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drop(from, func(b *bundle) bool {
		if now.Sub(b.at) <= keepFor {
			out = append(out, b)
		}
		return true
	})
	return out
}

// concern reports whether a bundle that may yet be brought has changes of a slot.
func (k *bundles) concern(slot object.Slot, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, kept := range k.of {
		for _, b := range kept {
			if now.Sub(b.at) <= keepFor && slices.Contains(b.concerned(), slot) {
				return true
			}
		}
	}
	return false
}

// concerned are the slots of a bundle. mu of those that have it is held.
func (b *bundle) concerned() []object.Slot {
	if b.slots == nil {
		all, _ := decodeBundle(b.items) // a bundle that cannot be read is never brought
		b.slots = []object.Slot{}
		for i := range all {
			b.slots = append(b.slots, all[i].key.Slot())
		}
	}
	return b.slots
}

// Entrusted reports whether this node may yet bring changes of a slot that another node has made. No tombstone of the slot may be forgotten meanwhile: what it
// has removed would be back.
func (c *Coordinator) Entrusted(slot object.Slot) bool { return c.bundles.concern(slot, time.Now()) }

// ServeBundle keeps the changes of a step for a peer, or ends that.
func (c *Coordinator) ServeBundle(request *transport.Request) {
	r := wire.NewReader(request.Payload)
	id := r.Uvarint()
	switch {
	case r.Failed():
		request.Respond(StatusRefused)
		return
	case r.Len() == 0:
		c.bundles.end(request.From, id)
	default:
		kept := c.bundles.keep(request.From, &bundle{id: id, at: time.Now(), items: slices.Clone(r.Rest())})
		if !kept {
			request.Respond(StatusRefused)
			return
		}
	}
	request.Respond(StatusOK)
	if up, _ := c.Peers.Reach(request.From); !up {
		c.bringAll(request.From) // it was lost meanwhile
	}
}

// bringAll brings what a lost node may not have brought.
func (c *Coordinator) bringAll(from string) {
	for _, b := range c.bundles.take(from, time.Now()) {
		if !mutant.ForgetsBundles {
			c.running.start(func() { c.bring(from, b) })
		}
	}
}

// brought is a change on its way, and the stores that have it.
type brought struct {
	incoming
	item []byte // it, as it is sent
	has  []ring.NodeID
}

// bring has the replicas of each change take it: all that can be reached, and one at least. Changes that they have already do nothing.
//
// Nothing is reaped while a node is away, or keeps a bundle, so however old a change is it meets what has seen it. When the sender is back that holds for young changes only.
func (c *Coordinator) bring(from string, b *bundle) {
	all, err := decodeBundle(b.items)
	if err != nil {
		c.Logger.Warn("the changes of a step cannot be read", "peer", from, "error", err)
		return
	}
	c.Logger.Info("a node was lost while it ran a transaction: its changes are brought to their replicas", "peer", from, "keys", len(all))
	for begun := time.Now(); time.Since(begun) < keepFor && !c.running.over(); time.Sleep(c.Settings().HedgeDelay) {
		if up, _ := c.Peers.Reach(from); up && !c.mayRepeat(b.at) {
			return
		}
		if over := c.bringOnce(all); over {
			return
		}
	}
}

// bringOnce sends each replica that can be reached what it has not confirmed. It reports whether there was nothing left to send.
func (c *Coordinator) bringOnce(all []brought) (over bool) {
	table := c.Ring()
	over = true
	to := map[ring.NodeID][]*brought{}
	for i := range all {
		item := &all[i]
		for _, id := range c.lacking(table, item) {
			to[id] = append(to[id], item)
		}
		over = over && len(item.has) > 0
	}
	if len(to) == 0 {
		return over
	}
	var mu sync.Mutex
	var sent sync.WaitGroup
	for id, items := range to {
		took := func(statuses []byte) {
			mu.Lock()
			defer mu.Unlock()
			for i, item := range items {
				if i < len(statuses) && (statuses[i] == replicaHas || statuses[i] == replicaGap) { // what it lacks besides comes by anti-entropy
					item.has = append(item.has, id)
				}
			}
		}
		if id == c.Self {
			took(c.takeIn(items))
			continue
		}
		var payload []byte
		for _, item := range items {
			payload = append(payload, item.item...)
		}
		sent.Add(1)
		c.Peers.CallParts(string(id), KindReplicate, table.Version(), [][]byte{payload}, c.Settings().Timeout, func(reply transport.Reply) {
			defer sent.Done()
			if reply.Err == nil && reply.Status == StatusOK {
				took(reply.Payload)
			}
		})
	}
	sent.Wait()
	return false
}

// lacking are the replicas of a change that can be reached and have not confirmed it.
func (c *Coordinator) lacking(table *ring.Table, item *brought) (out []ring.NodeID) {
	slot := item.key.Slot()
	for _, id := range slices.Concat(table.Primaries(slot), table.Next(slot)) {
		up, _ := c.Peers.Reach(string(id))
		if (up || id == c.Self) && !slices.Contains(item.has, id) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// takeIn has this store take changes, and tells what became of each.
func (c *Coordinator) takeIn(items []*brought) []byte {
	changes := make([]incoming, len(items))
	tasks := make([]*engine.Task, len(items))
	for i, item := range items {
		in := &changes[i]
		*in = item.incoming
		in.Slot, in.Body = in.key.Slot(), in
		tasks[i] = &in.Task
	}
	c.apply(tasks...)
	out := make([]byte, len(changes))
	for i := range changes {
		out[i] = changes[i].status()
	}
	return out
}

// decodeBundle takes the changes of a bundle apart.
func decodeBundle(b []byte) (all []brought, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		before := r.Peek()
		in := incoming{key: r.Key()}
		if err := readChange(&r, &in); err != nil {
			return nil, err
		}
		all = append(all, brought{incoming: in, item: before[:len(before)-r.Len()]})
	}
	return all, nil
}
