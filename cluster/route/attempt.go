package route

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

func (g *gathering) send(attempts []*attempt) {
	// Remote attempts first: they are under way while this node works on its own.
	for _, a := range attempts {
		if a.peer != g.router.peers.Self {
			g.router.Forwarded.Add(uint64(len(a.commands)))
			a.marks = make([]dedup.Mark, len(a.commands)) // the commands may be gone when the answer comes
			for i, c := range a.commands {
				a.marks[i] = c.Mark
			}
			// The coordinator has to write what is large, and to send it on.
			timeout := g.router.peers.Settings().Timeout + 2*arrival(a.commands)
			marks := g.router.peers.SpeaksV20(string(a.peer))
			kind, payload := coordinator.RunParts(a.commands, a.within, marks)
			g.router.peers.CallParts(string(a.peer), kind, 0, payload, timeout, a.answered)
		}
	}
	for _, a := range attempts {
		if a.peer == g.router.peers.Self && g.router.coordinator.Execute(a.commands, a.ran) {
			a.ran()
		}
	}
}

// ran takes the outcomes of commands that this node ran itself.
func (a *attempt) ran() { a.settle(nil) }

// answered takes the outcomes of commands that another node ran.
func (a *attempt) answered(reply transport.Reply) {
	err := reply.Err
	switch {
	case err != nil || reply.Status == coordinator.StatusOK:
	case reply.Status == coordinator.StatusLate:
		err = errLate
	default:
		err = transport.ErrNotSent // refused unread
	}
	if err != nil {
		a.commands = nil
		a.settle(err)
		return
	}
	room := spareOutcomes.Get().(*outcomes)
	a.commands = room.take(a.marks)
	err = coordinator.DecodeOutcomes(reply.Payload, a.commands, a.g.router.peers.Transport, string(a.peer))
	for i := 0; err != nil && i < len(a.commands); i++ {
		a.commands[i].Drop()
	}
	a.settle(err)
	room.clear(len(a.marks))
	spareOutcomes.Put(room)
}

// settle ends the attempt. With err it brought no outcome for any of its errands.
func (a *attempt) settle(err error) {
	g := a.g
	g.mu.Lock()
	for _, e := range a.errands {
		e.here = false
	}
	var again []*errand
	before := g.open
	for i, e := range a.errands {
		e.answered(a.peer)
		if e.settled || e.replied {
			if err == nil {
				a.commands[i].Drop()
			}
			g.release(e)
			continue
		}
		result := err
		if err == nil {
			result = a.commands[i].Err
		}
		e.doubt = e.doubt || result != nil && !neverRan(result)
		e.late = e.late || errors.Is(result, errLate)
		e.full = e.full || errors.Is(result, coordinator.ErrNoRoom)
		switch {
		case result == nil:
			if a.commands[i] != e.command {
				e.command.Reply = append(e.command.Reply, a.commands[i].Reply...)
				e.command.Rest = a.commands[i].Rest
				e.command.Err = nil // this node may have refused it
			}
			e.replied, e.outrun = true, a.commands[i].Mark.Attempt < e.mark.Attempt && g.shared(e.command)
			g.release(e)
		case errors.Is(result, errLate):
			if e.away == 0 { // it has not moved on, so it may begin there at any time
				e.tried = slices.DeleteFunc(e.tried, func(id ring.NodeID) bool { return id == a.peer })
				again = append(again, e)
			}
		case movesOn(e.command, result):
			again = append(again, e)
		case e.away == 0:
			g.settle(e, indeterminate(result))
		}
	}
	attempts := g.route(g.router.peers.Ring(), again)
	for _, retry := range attempts {
		retry.copyCommands()
		retry.within = g.beginWithin(retry.commands)
	}
	finished := before > 0 && g.open == 0
	g.mu.Unlock()
	g.send(attempts)
	if finished {
		g.finish()
	}
}

// errLate says that a coordinator got commands later than it was to begin with them, and did not, or has taken back what it did.
var errLate = coordinator.ErrLate

// movesOn reports whether a command that met this error may be tried at the next node.
func movesOn(c *coordinator.Command, err error) bool {
	switch {
	case neverRan(err):
		return true
	case errors.Is(err, transport.ErrLost), errors.Is(err, transport.ErrTimeout), errors.Is(err, coordinator.ErrIndeterminate):
		return movable(c)
	default:
		return false
	}
}

// neverRan reports whether a command that met this error was provably not run there.
func neverRan(err error) bool {
	return errors.Is(err, transport.ErrNotSent) || errors.Is(err, errLate) || errors.Is(err, coordinator.ErrNotReplica) ||
		errors.Is(err, coordinator.ErrClusterDown) || errors.Is(err, coordinator.ErrClosed)
}

// indeterminate is the error for a command whose coordinator was lost.
func indeterminate(err error) error {
	switch {
	case errors.Is(err, transport.ErrLost):
		return coordinator.ErrIndeterminate
	case errors.Is(err, transport.ErrTimeout):
		return coordinator.ErrNoQuorum
	default:
		return err
	}
}

// copyCommands gives the attempt commands of its own. An earlier attempt may still settle the errand, and the
// client's buffers are reused as soon as it is.
func (a *attempt) copyCommands() {
	for i, e := range a.errands {
		a.commands[i] = e.copyCommand()
		a.commands[i].Mode |= a.mode
	}
}

func (e *errand) copyCommand() *coordinator.Command {
	c := e.command
	own := &coordinator.Command{
		Mark:     e.mark,
		FirstKey: c.FirstKey, LastKey: c.LastKey, Step: c.Step, Slot: c.Slot,
		DB: c.DB, Proto: c.Proto, Mode: c.Mode, Quorum: c.Quorum, Args: make([][]byte, len(c.Args)),
	}
	for j, arg := range c.Args {
		if len(arg) < coordinator.StableArg {
			arg = bytes.Clone(arg)
		}
		own.Args[j] = arg
	}
	return own
}

func (g *gathering) finish() {
	g.router.coordinator.Underway.End(g.phase)
	if g.timer != nil {
		g.timer.Stop()
	}
	if g.state.CompareAndSwap(gatherStarting, gatherFinished) {
		return // Execute has not returned yet and will say so itself
	}
	g.done()
}
