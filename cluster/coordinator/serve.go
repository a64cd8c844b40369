package coordinator

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// ServeBatch serves requests of another coordinator, in the order they arrived: a digest sees every change that came
// before it. It does not wait; requests are answered when their work is done.
func (c *Coordinator) ServeBatch(from string, batch []*transport.Request) {
	work := c.replica.newWork(from)
	settings := c.Settings()
	timeout, hedge := settings.Timeout, settings.HedgeDelay
	if len(batch) > 0 && !batch[0].InRound {
		c.Hold()
		defer c.Release()
	}
	for _, request := range batch {
		if request.Delay > timeout {
			request.Respond(StatusRefused)
			continue
		}
		if request.Delay > hedge {
			c.markStale(staleAfterPause * hedge) // this process was probably paused
		}
		if c.replica.otherRing(request) {
			c.replica.refuse(request)
			continue
		}
		var err error
		switch request.Kind {
		case KindRun:
			err = c.serveRun(request, request.Payload, time.Time{}, false)
		case KindRunWithin, KindRunWithIDs:
			err = c.serveRunWithin(request)
		case KindLock:
			err = c.serveLock(request)
		case KindPage:
			err = c.servePage(request)
		default:
			work, err = c.replica.serve(from, request, work)
		}
		if err != nil {
			c.Logger.Warn("a peer's request was refused", "peer", from, "kind", request.Kind, "error", err)
			request.Respond(StatusRefused)
		}
	}
	work.submit()
}

// serveRunWithin is serveRun for commands with a start deadline.
func (c *Coordinator) serveRunWithin(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	within := r.Uvarint()
	if r.Failed() {
		return ErrMalformed
	}
	if within == 0 {
		return c.serveRun(request, r.Rest(), time.Time{}, false)
	}
	left := time.Duration(within)*time.Microsecond - request.Age()
	return c.serveRun(request, r.Rest(), time.Now().Add(left), left < 0)
}

// RunRequest is the reusable memory of a run request. The zero value is ready to use.
type RunRequest struct {
	message message
	parts   [][]byte
}

// Clear invalidates the payload, and prepares for the next Encode.
func (q *RunRequest) Clear() {
	q.message.clear()
	clear(q.parts)
}

// Encode returns the kind and the payload of a request to run commands. within is the time in which they must start,
// or 0 for no limit. usual is this node's default quorum, on which WAIT and failover rely, so the receiver must not use
// its own. version is the receiver's protocol version.
func (q *RunRequest) Encode(
	commands []*Command, usual ring.Quorum, within time.Duration, version uint8,
) (uint8, [][]byte) {
	m, kind := &q.message, KindRun
	withIDs := slices.ContainsFunc(commands, func(c *Command) bool { return runFlagsOf(c, version) != 0 })
	if within > 0 || withIDs {
		kind, m.b = KindRunWithin, binary.AppendUvarint(m.b, uint64(within.Microseconds()))
	}
	if withIDs {
		kind = KindRunWithIDs
	}
	m.b = mem.Grow(m.b, copiedBytes(commands))
	for _, command := range commands {
		if withIDs {
			m.b = appendRunFlags(m.b, command, version)
		}
		m.command(command, command.Quorum.Or(usual))
	}
	q.parts = m.parts(q.parts[:0])
	return kind, q.parts
}

// copiedBytes estimates the buffer that a run request needs.
func copiedBytes(commands []*Command) (n int) {
	const usualHeader = 48
	for _, c := range commands {
		n += usualHeader
		for _, arg := range c.Args {
			if len(arg) < StableArg {
				n += 2 + len(arg)
			}
		}
	}
	return n
}

// DecodeOutcomes decodes the response to a run request into its commands. Remainders of long replies are fetched from
// the peer.
func DecodeOutcomes(payload []byte, commands []*Command, peers Caller, peer string) error {
	r := wire.NewReader(payload)
	remote := func(id uint64) Remainder { return newRemoteRemainder(peers, peer, id) }
	for _, command := range commands {
		readOutcome(&r, command, remote)
	}
	return r.Err(ErrMalformed)
}

// Other packages reach the replica through the methods below.

// CatchUp makes the local copy of a key and a replica's equal. done is called once, from any goroutine.
func (c *Coordinator) CatchUp(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.catchUp(peer, key, done)
}

// Pull fetches from a replica the changes of a key that the local store misses. It fails with engine.ErrTooLarge if the
// whole object is needed and does not fit in a message.
func (c *Coordinator) Pull(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.pull(peerKey{peer, key}, done)
}

// Push is Pull in the other direction.
func (c *Coordinator) Push(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.push(peerKey{peer, key}, done)
}

// InDoubt reports whether the local copy of a key may be rolled back, and so must not be sent without request ids.
func (c *Coordinator) InDoubt(key object.Key) bool { return c.replica.inDoubt.contains(key) }

// RollingBack reports whether this node is deciding about writes of its last run, which takes all their replicas.
func (c *Coordinator) RollingBack() bool { return c.replica.orphans.deciding.Load() > 0 }

// HasBatchLog reports whether this node may yet replay another node's change of a key. Its tombstone must not be
// reaped meanwhile, or the replay could resurrect it.
func (c *Coordinator) HasBatchLog(key object.Key) bool {
	return c.replica.batchLog.hasKey(key, time.Now())
}

// ServeBatchLog adds or releases a peer's batch log entry.
func (c *Coordinator) ServeBatchLog(request *transport.Request) {
	c.replica.serveBatchLog(request)
}
