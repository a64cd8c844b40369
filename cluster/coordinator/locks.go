package coordinator

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A transaction runs on one node, but its keys may have several coordinators. It first locks the keys at each of them,
// which delays their commands on those keys until it ends. Locks are advisory: they expire after the request timeout,
// and writes that then overlap are concurrent like any others.

// waitForLocks queues commands after the transactions that hold or await their keys. If there are none, it returns
// false and leaves the commands counted as planned.
func (c *Coordinator) waitForLocks(commands []*Command, done func()) bool {
	keys := func(yield func(object.Key) bool) {
		for _, command := range commands {
			for key := range command.Keys {
				if !yield(key) {
					return
				}
			}
		}
	}
	pass := func() {
		c.drains.plan(commands...)
		callIfFinished(c.begin(commands, nil, true, done), done)
	}
	for !c.tryPlan(commands) {
		if waits := c.locks.Pass(keys, pass); waits {
			return true
		}
	}
	return false
}

// tryPlan counts commands as planned, unless one of their keys is locked. Commands are counted before they check the
// locks, and a transaction is enqueued before it checks the counts, so at least one of the two sees the other.
func (c *Coordinator) tryPlan(commands []*Command) bool {
	c.drains.plan(commands...)
	if c.locks.Busy() && slices.ContainsFunc(commands, func(o *Command) bool { return c.locks.Has(o.Keys) }) {
		c.drains.unplan(commands...)
		return false
	}
	return true
}

// maxMisdirectedTries is how often a transaction is refused when it locks keys that this node does not believe it
// coordinates. One of the two nodes is about to learn who does.
const maxMisdirectedTries = 5

// LockOutcome is the answer to a request for locks. Unless they are granted, the transaction must release all.
type LockOutcome uint8

// The outcomes, as they are sent to peers.
const (
	LockRetry LockOutcome = iota // an older transaction is in the way, or the slots are changing hands
	LockGranted
	LockInOrder // an ordered write is in the way: the next try is to take one replica group at a time
)

// LockKeys requests a transaction's locks on keys that this node coordinates. Once they are granted, no other command
// changes the keys here until UnlockKeys or the timeout.
func (c *Coordinator) LockKeys(id LockID, keys []object.Key, answer func(LockOutcome)) {
	if mutant.SkipsLocks {
		answer(LockGranted)
		return
	}
	if slices.ContainsFunc(keys, func(key object.Key) bool {
		// In this order, because a takeover begins before the slots move.
		return (id.Try < maxMisdirectedTries && !c.Coordinates(key.Slot())) || c.takesOver(key.Slot())
	}) {
		answer(LockRetry)
		return
	}
	if !id.InOrder && c.locks.AnyInOrder() && c.locks.Has(slices.Values(keys)) {
		answer(LockInOrder) // the holder may be waiting for an ordered transaction
		return
	}
	slots := slotsOf(keys)
	locked := func() { c.passGateLocked(id, slots, answer) }
	switch {
	case id.InOrder:
		c.lockInTurn(id, keys, slots, locked, answer)
	case !c.gate.MayOvertake(Leaderless, slots):
		answer(LockInOrder)
		return
	default:
		if queued := c.locks.Acquire(id, keys, false, locked); !queued {
			answer(LockRetry)
			return
		}
	}
	c.expireLocks(id, c.Settings().Timeout)
}

// lockOverdue is the age at which locks suggest that their release was lost.
const lockOverdue = 50 * time.Millisecond

// expireLocks releases a transaction's locks after a timeout. A failed link is noticed sooner, and leads to PeerLost.
func (c *Coordinator) expireLocks(id LockID, timeout time.Duration) {
	time.AfterFunc(min(timeout, lockOverdue), func() {
		if c.locks.Contains(id) {
			c.Peers.CheckRoute(id.Node)
			time.AfterFunc(timeout-lockOverdue, func() { c.locks.Release(id) })
		}
	})
}

// UnlockKeys releases a transaction's locks or cancels its wait.
func (c *Coordinator) UnlockKeys(id LockID) { c.locks.Release(id) }

// PeerFound is called when a peer connects.
func (c *Coordinator) PeerFound(id string) {
	c.replica.resumeSuperseded(ring.NodeID(id))
	c.noteLoss(id, time.Time{})
	c.contacts.end(ring.NodeID(id))
}

// PeerLost releases the locks of a lost node's transactions, records the time, and replays its batch log entries.
func (c *Coordinator) PeerLost(id string) {
	c.locks.ReleaseNode(id)
	c.noteLoss(id, time.Now())
	c.replica.replayAll(id)
}

const (
	lockRelease byte = iota // releases a transaction's locks
	lockAcquire             // locks the keys that follow; the reply is a LockOutcome
	lockInOrder             // is added to either for LockID.InOrder; since transport.VersionOrdered
)

// LockRequest encodes a KindLock request for a transaction of this node. Without keys it releases the locks.
func LockRequest(id LockID, keys []object.Key) []byte {
	b := binary.AppendUvarint(binary.BigEndian.AppendUint64([]byte{lockRelease}, id.Began), uint64(id.Try))
	if id.InOrder {
		b[0] = lockInOrder
	}
	if len(keys) > 0 {
		b[0] |= lockAcquire
	}
	for _, key := range keys {
		b = wire.AppendKey(b, key)
	}
	return b
}

// serveLock handles KindLock.
func (c *Coordinator) serveLock(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	what, id := r.Byte(), LockID{Began: r.Uint64(), Try: uint32(r.Uvarint()), Node: request.From}
	id.InOrder = what&lockInOrder != 0
	var keys []object.Key
	for r.Len() > 0 {
		keys = append(keys, r.Key())
	}
	switch {
	case r.Failed() || what > lockInOrder|lockAcquire || (what&lockAcquire != 0) != (len(keys) > 0):
		return ErrMalformed
	case what&lockAcquire == 0:
		c.UnlockKeys(id)
		request.Respond(StatusOK)
	default:
		answer := func(o LockOutcome) { request.Respond(StatusOK, []byte{byte(o)}) }
		c.LockKeys(id, keys, answer)
	}
	return nil
}
