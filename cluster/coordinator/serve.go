package coordinator

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// ServeBatch serves requests of another coordinator, in the order they arrived: a digest sees every change that came
// before it. It does not wait; requests are answered when their work is done.
func (c *Coordinator) ServeBatch(from string, batch []*transport.Request) {
	work := c.replica.newWork(from)
	settings := c.Settings()
	timeout, hedge := settings.Timeout, settings.HedgeDelay
	c.Hold()
	for _, request := range batch {
		if request.Delay > timeout {
			request.Respond(StatusRefused)
			continue
		}
		if request.Delay > hedge {
			c.noteBehind(behindFor * hedge) // it stood still
		}
		if c.replica.otherRing(request) {
			c.replica.refuse(request)
			continue
		}
		var err error
		switch request.Kind {
		case KindRun:
			err = c.serveRun(request, request.Payload, time.Time{}, false)
		case KindRunSoon, KindRunMarked:
			err = c.serveRunSoon(request)
		case KindTurn:
			err = c.serveTurn(request)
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
	c.Release()
}

// serveRun coordinates commands that another node received. They are not sent on: of two nodes that disagree about
// the coordinator, the one asked runs the command, provided that it holds a replica, or is asked to stand in.
func (c *Coordinator) serveRun(request *transport.Request, payload []byte, before time.Time, late bool) error {
	r := wire.NewReader(payload)
	var commands, mine []*Command
	table := c.Ring()
	for r.Len() > 0 {
		var mark dedup.Mark
		if request.Kind == KindRunMarked {
			mark = readOptionalMark(&r)
		}
		command := readCommand(&r)
		command.Mark, command.Before = mark, before
		if r.Failed() {
			return ErrMalformed
		}
		commands = append(commands, command)
		if !c.Lacks() && (command.Mode&StandIn != 0 || slices.Contains(table.Primaries(command.Slot), c.Self)) {
			mine = append(mine, command)
		} else {
			command.Err = ErrNotReplica
		}
	}
	if len(commands) == 0 {
		return ErrMalformed
	}
	if late && !slices.ContainsFunc(commands, (*Command).again) {
		request.Respond(StatusLate)
		return nil
	}
	respond := func() {
		var out []byte
		for _, command := range commands {
			out = appendOutcome(out, command, c.kept.add)
		}
		request.Respond(StatusOK, out)
	}
	callIfFinished(c.Execute(mine, respond), respond)
	return nil
}

// serveRunSoon is serveRun, but for commands that were sent too long ago.
func (c *Coordinator) serveRunSoon(request *transport.Request) error {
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

// RunParts encodes commands as the payload of a request, in parts, and names its kind. within is how soon they are to
// be begun; 0 for at any time. marks says that the node understands marked commands.
func RunParts(commands []*Command, within time.Duration, marks bool) (kind uint8, payload [][]byte) {
	var m message
	kind = KindRun
	marks = marks && slices.ContainsFunc(commands, func(c *Command) bool { return c.Mark.Marked() })
	if within > 0 || marks {
		kind, m.b = KindRunSoon, binary.AppendUvarint(nil, uint64(within.Microseconds()))
	}
	if marks {
		kind = KindRunMarked
	}
	for _, command := range commands {
		switch {
		case marks && command.Mark.Marked():
			m.b = appendMark(append(m.b, 1), command.Mark)
		case marks:
			m.b = append(m.b, 0)
		}
		m.command(command)
	}
	return kind, m.parts(nil)
}

// DecodeOutcomes reads the reply to a request to run commands into its commands. What is left of their replies is
// fetched from the peer.
func DecodeOutcomes(payload []byte, commands []*Command, peers Caller, peer string) error {
	r := wire.NewReader(payload)
	far := func(id uint64) Rest { return newFarRest(peers, peer, id) }
	for _, command := range commands {
		readOutcome(&r, command, far)
	}
	return r.Err(ErrMalformed)
}

// Other packages reach the replica through the methods below.

// CatchUp has this store and a replica give each other what the other lacks of a key. done is called once, from any
// goroutine.
func (c *Coordinator) CatchUp(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.catchUp(peer, key, done)
}

// Pull has this store get what it lacks of what a replica holds of a key, and Push the other way round. An object of
// which so much is lacking that it must be sent whole, and that is too large for that, is engine.ErrTooLarge.
func (c *Coordinator) Pull(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.pull(place{peer, key}, done)
}

// Push is described with Pull.
func (c *Coordinator) Push(peer ring.NodeID, key object.Key, done func(error)) {
	c.replica.push(place{peer, key}, done)
}

// Doubts reports whether what this store holds of a key may have to be taken back, so that nobody is to be given it
// without marks.
func (c *Coordinator) Doubts(key object.Key) bool { return c.replica.unsure.concerns(key) }

// TellOvertaken tells a peer of keys for which it may hold a change that was overtaken before it was lost.
func (c *Coordinator) TellOvertaken(peer ring.NodeID) {
	c.replica.tellOvertaken(peer)
}

// RollingBack reports whether this node is deciding about writes of its last run, which takes all their replicas.
func (c *Coordinator) RollingBack() bool { return c.replica.leftovers.deciding.Load() > 0 }

// Entrusted reports whether this node may yet bring changes of a slot that another node has made. No tombstone of the
// slot may be forgotten meanwhile: what it has removed would be back.
func (c *Coordinator) Entrusted(slot object.Slot) bool {
	return c.replica.bundles.concern(slot, time.Now())
}

// ServeBundle keeps the changes of a step for a peer, or ends that.
func (c *Coordinator) ServeBundle(request *transport.Request) {
	c.replica.serveBundle(request)
}
