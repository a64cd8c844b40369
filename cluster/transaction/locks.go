package transaction

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// locks is a transaction's locks at the coordinators of its keys.
type locks struct {
	r        *Runner
	id       coordinator.LockID // Try counts the rounds of requests
	txn      *Txn
	deadline time.Time
	held     []heldLock
}

// heldLock is a request that a node may have granted.
type heldLock struct {
	node ring.NodeID
	id   coordinator.LockID
}

// acquire requests all locks, and waits until they are granted or one is refused.
func (l *locks) acquire() (granted bool, err error) {
	l.txn.AtFirstPrimary = true
	if !l.id.InOrder {
		return l.request(l.txn.Keys)
	}
	groups, byGroup := l.r.Coordinator.Ring().Groups(), map[uint16][]object.Key{}
	for _, key := range l.txn.Keys {
		group := groups.Of[key.Slot()]
		byGroup[group] = append(byGroup[group], key)
	}
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		if granted, err := l.request(byGroup[group]); !granted {
			return false, err
		}
	}
	return true, nil
}

// add requests further locks. It does so as a new, younger transaction, which wait-die lets wait for nobody who waits
// for the earlier locks.
func (l *locks) add(keys []object.Key) (granted bool) {
	first := l.id
	l.id.Began, l.id.InOrder = l.r.stamp(), false
	granted, _ = l.request(keys) // an error recurs when the transaction starts over
	l.id = first
	return granted
}

// request asks the coordinators of some keys in parallel.
func (l *locks) request(keys []object.Key) (granted bool, err error) {
	of, before := map[ring.NodeID][]object.Key{}, len(l.held)
	for _, key := range keys {
		owner, first := l.r.CoordinatorOf(key.Slot())
		l.txn.AtFirstPrimary = l.txn.AtFirstPrimary && first
		if owner == "" {
			return false, l.r.Down()
		}
		if of[owner] == nil {
			l.held = append(l.held, heldLock{owner, l.id})
		}
		of[owner] = append(of[owner], key)
	}
	l.id.Try++
	answers := make(chan answer, len(of))
	for _, h := range l.held[before:] {
		l.ask(h, of[h.node], answers)
	}
	return l.await(of, answers), nil
}

// answer is a coordinator's response to a request for locks.
type answer struct {
	node    ring.NodeID
	outcome coordinator.LockOutcome
}

// await waits for the nodes in pending. An unresponsive one counts as a refusal, and the next try bypasses it. A
// coordinator drops a request after a timeout without an answer, which is a refusal too.
func (l *locks) await(pending map[ring.NodeID][]object.Key, answers <-chan answer) (granted bool) {
	expired := time.After(l.r.Timeout())
	for checks, tick := 0, time.Tick(l.r.HedgeDelay()); len(pending) > 0; {
		select {
		case a := <-answers:
			if a.outcome != coordinator.LockGranted {
				l.id.InOrder = l.id.InOrder || a.outcome == coordinator.LockInOrder
				return false
			}
			delete(pending, a.node)
		case <-expired:
			return false
		case <-tick:
			checks++
			for id := range pending {
				if l.r.CheckUnresponsive(id, checks) {
					return false
				}
			}
		}
	}
	return true
}

func (l *locks) ask(h heldLock, keys []object.Key, answers chan<- answer) {
	respond := func(o coordinator.LockOutcome) { answers <- answer{h.node, o} }
	if h.node == l.r.Self {
		l.r.Coordinator.LockKeys(h.id, keys, respond)
		return
	}
	payload := coordinator.LockRequest(h.id, keys)
	sent := l.r.Call(h.node, payload, time.Until(l.deadline), func(r transport.Reply) { respond(outcomeOf(r)) })
	if !sent {
		respond(coordinator.LockGranted)
	}
}

// outcomeOf reads a coordinator's response. If the node was lost, another one now coordinates its keys. Any other
// failure counts as granted, so that the node blocks nobody; only the ordering at that node is lost.
func outcomeOf(r transport.Reply) coordinator.LockOutcome {
	switch lost := errors.Is(r.Err, transport.ErrLost) || errors.Is(r.Err, transport.ErrNotSent); {
	case lost && !mutant.RunsWithLostLocks:
		return coordinator.LockRetry
	case r.Err != nil || r.Status != coordinator.StatusOK || len(r.Payload) != 1:
		return coordinator.LockGranted
	}
	return coordinator.LockOutcome(r.Payload[0])
}

func (l *locks) release() {
	for _, h := range l.held {
		if h.node == l.r.Self {
			l.r.Coordinator.UnlockKeys(h.id)
		} else {
			l.r.Call(h.node, coordinator.LockRequest(h.id, nil), l.r.Timeout(), func(transport.Reply) {})
		}
	}
	l.held = l.held[:0]
}
