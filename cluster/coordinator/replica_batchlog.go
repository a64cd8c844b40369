package coordinator

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// With more nodes than replicas no store gets all changes of a step. Should the node that runs it be lost while they go
// out, some stores would have theirs and others not. So another node, the keeper, has them all first, as a bundle. When
// it loses the sender it brings every change to its replicas.

const (
	// mostBundled bounds a bundle, in bytes. A larger step goes without.
	mostBundled = 8 << 20
	// mostKept bounds the bundles that a node keeps, in bytes.
	mostKept = 64 << 20
	// keepFor is for how long it keeps one whose end it has not heard of: the sender has brought all by then, or its
	// hints have.
	keepFor = time.Minute
	// keepersTried is how many nodes are asked to keep a bundle. When none answers the step goes on without.
	keepersTried = 2
)

// bundles are those that this node keeps for others.
type bundles struct {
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

// serveBundle keeps the changes of a step for a peer, or ends that.
func (rep *replica) serveBundle(request *transport.Request) {
	r := wire.NewReader(request.Payload)
	id := r.Uvarint()
	switch {
	case r.Failed():
		request.Respond(StatusRefused)
		return
	case r.Len() == 0:
		rep.bundles.end(request.From, id)
	default:
		kept := rep.bundles.keep(request.From, &bundle{id: id, at: time.Now(), items: slices.Clone(r.Rest())})
		if !kept {
			request.Respond(StatusRefused)
			return
		}
	}
	request.Respond(StatusOK)
	if up, _ := rep.Peers.Reach(request.From); !up {
		rep.bringAll(request.From) // it was lost meanwhile
	}
}

// bringAll brings what a lost node may not have brought.
func (rep *replica) bringAll(from string) {
	for _, b := range rep.bundles.take(from, time.Now()) {
		if !mutant.ForgetsBundles {
			rep.running.start(func() { rep.bring(from, b) })
		}
	}
}

// brought is a change on its way, and the stores that have it.
type brought struct {
	incoming
	item []byte // it, as it is sent
	has  []ring.NodeID
}

// bring has the replicas of each change take it: all that can be reached, and one at least. Changes that they have
// already do nothing.
//
// Nothing is reaped while a node is away, or keeps a bundle, so however old a change is it meets what has seen it. When
// the sender is back that holds for young changes only.
func (rep *replica) bring(from string, b *bundle) {
	all, err := decodeBundle(b.items)
	if err != nil {
		rep.Logger.Warn("the changes of a step cannot be read", "peer", from, "error", err)
		return
	}
	rep.Logger.Info("a node was lost while it ran a transaction: its changes are brought to their replicas",
		"peer", from, "keys", len(all))
	for begun := time.Now(); time.Since(begun) < keepFor && !rep.running.over(); time.Sleep(rep.Settings().HedgeDelay) {
		if up, _ := rep.Peers.Reach(from); up && !rep.mayRepeat(b.at) {
			return
		}
		if over := rep.bringOnce(all); over {
			return
		}
	}
}

// bringOnce sends each replica that can be reached what it has not confirmed. It reports whether there was nothing left
// to send.
func (rep *replica) bringOnce(all []brought) (over bool) {
	table := rep.Ring()
	over = true
	to := map[ring.NodeID][]*brought{}
	for i := range all {
		item := &all[i]
		for _, id := range rep.lacking(table, item) {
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
				// what it lacks besides comes by anti-entropy
				if i < len(statuses) && (statuses[i] == replicaHas || statuses[i] == replicaGap) {
					item.has = append(item.has, id)
				}
			}
		}
		if id == rep.Self {
			took(rep.takeIn(items))
			continue
		}
		var payload []byte
		for _, item := range items {
			payload = append(payload, item.item...)
		}
		sent.Add(1)
		rep.Peers.CallParts(string(id), KindReplicate, table.Version(), [][]byte{payload}, rep.Settings().Timeout,
			func(reply transport.Reply) {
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
func (rep *replica) lacking(table *ring.Table, item *brought) (out []ring.NodeID) {
	slot := item.key.Slot()
	for _, id := range slices.Concat(table.Primaries(slot), table.Next(slot)) {
		up, _ := rep.Peers.Reach(string(id))
		if (up || id == rep.Self) && !slices.Contains(item.has, id) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// takeIn has this store take changes, and tells what became of each.
func (rep *replica) takeIn(items []*brought) []byte {
	changes := make([]incoming, len(items))
	tasks := make([]*engine.Task, len(items))
	for i, item := range items {
		in := &changes[i]
		*in = item.incoming
		in.Slot, in.Body = in.key.Slot(), in
		tasks[i] = &in.Task
	}
	rep.apply(tasks...)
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
