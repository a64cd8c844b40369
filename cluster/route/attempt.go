package route

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mem"
)

func (g *dispatch) send(attempts []*attempt) {
	g.refs.Add(int32(len(attempts)))
	// Send remote attempts first, so that they overlap with the local work.
	for _, a := range attempts {
		if a.peer != g.router.peers.Self {
			g.router.Forwarded.Add(uint64(len(a.commands)))
			for _, c := range a.commands {
				a.reqIDs = append(a.reqIDs, c.RequestID) // the commands may be gone when the response arrives
			}
			// The coordinator needs time to write large values and to replicate them.
			settings, version := g.router.peers.Settings(), g.router.peers.Protocol(string(a.peer))
			timeout := settings.Timeout + 2*arrival(a.commands)
			kind, payload := a.request.Encode(a.commands, settings.Quorum, a.within, version)
			g.router.peers.CallParts(string(a.peer), kind, 0, payload, timeout, a.onReply)
		}
	}
	for _, a := range attempts {
		if a.peer == g.router.peers.Self && g.router.coordinator.Execute(a.commands, a.onRun) {
			a.ran()
		}
	}
}

// ran handles the outcomes of commands that ran on this node.
func (a *attempt) ran() {
	a.settle(a.commands, nil)
	a.g.unref()
}

// answered handles the response of another node.
func (a *attempt) answered(reply transport.Reply) {
	defer a.g.unref()
	err := reply.Err
	switch {
	case err != nil || reply.Status == coordinator.StatusOK:
	case reply.Status == coordinator.StatusLate:
		err = errLate
	default:
		err = transport.ErrNotSent // refused without being decoded
	}
	if err != nil {
		a.settle(nil, err)
		return
	}
	buffer := outcomesPool.Get().(*outcomes)
	results := buffer.take(a.reqIDs)
	err = coordinator.DecodeOutcomes(reply.Payload, results, a.g.router.peers.Transport, string(a.peer))
	for i := 0; err != nil && i < len(results); i++ {
		results[i].Drop()
	}
	a.settle(results, err)
	buffer.clear(len(a.reqIDs))
	outcomesPool.Put(buffer)
}

// settle ends the attempt with the outcomes of its commands. A non-nil err means that it produced none.
func (a *attempt) settle(results []*coordinator.Command, err error) {
	g := a.g
	g.mu.Lock()
	for _, e := range a.items {
		if e.local {
			e.local, e.reqID = false, e.command.RequestID
		}
	}
	var again []*routed
	before := g.open
	for i, e := range a.items {
		e.answered(a.peer)
		if e.settled || e.replied {
			if err == nil {
				results[i].Drop()
			}
			g.release(e)
			continue
		}
		result := err
		if err == nil {
			result = results[i].Err
		}
		e.inDoubt = e.inDoubt || (result != nil && !neverRan(result))
		e.late = e.late || errors.Is(result, errLate)
		e.full = e.full || errors.Is(result, coordinator.ErrNoRoom)
		switch {
		case result == nil:
			if results[i] != e.command {
				e.command.Reply = mem.Append(mem.GrowShared(e.command.Reply, len(results[i].Reply)), results[i].Reply)
				e.command.Remainder = results[i].Remainder
				e.command.Err = nil // this node may have refused it
			}
			e.replied = true
			e.hasLaterAttempt = results[i].RequestID.Attempt < e.reqID.Attempt && g.shared(e.command)
			g.release(e)
		case errors.Is(result, errLate):
			if e.pending == 0 { // no other attempt is pending, so the same node may be tried again
				if !g.isTooSlowToRetry(e) {
					e.tried = slices.DeleteFunc(e.tried, func(id ring.NodeID) bool { return id == a.peer })
				}
				again = append(again, e)
			}
		case canFailOver(e.command, result):
			again = append(again, e)
		case e.pending == 0:
			g.settle(e, indeterminate(result))
		}
	}
	if len(again) > 0 {
		g.irregular.Store(true)
	}
	attempts := g.routeAgain(again)
	finished := before > 0 && g.open == 0
	g.mu.Unlock()
	g.send(attempts)
	if finished {
		g.finish()
	}
}

// retryRoundTrips is what a retry takes at another node: forward, prepare, read and replicate.
const retryRoundTrips = 4

// isTooSlowToRetry reports whether the first coordinator took so long to refuse a command that a retry there would time
// out, and another primary is left. mu must be held.
func (g *dispatch) isTooSlowToRetry(e *routed) bool {
	peers := g.router.peers
	return len(e.tried) == 1 && g.timed && retryRoundTrips*time.Since(g.begun) > peers.Settings().Timeout &&
		peers.PrimaryOf(peers.Ring(), e.command.Slot, e.tried) != ""
}

// errLate means that a coordinator received commands after their start deadline and did not run them, or rolled them
// back.
var errLate = coordinator.ErrLate

// canFailOver reports whether a command that failed with err may be sent to the next node.
func canFailOver(c *coordinator.Command, err error) bool {
	switch {
	case neverRan(err):
		return true
	case errors.Is(err, transport.ErrLost), errors.Is(err, transport.ErrTimeout),
		errors.Is(err, coordinator.ErrIndeterminate):
		return movable(c)
	default:
		return false
	}
}

// neverRan reports whether err proves that the command did not run at that node.
func neverRan(err error) bool {
	return errors.Is(err, transport.ErrNotSent) || errors.Is(err, errLate) ||
		errors.Is(err, coordinator.ErrNotReplica) || errors.Is(err, coordinator.ErrClusterDown) ||
		errors.Is(err, coordinator.ErrClosed)
}

// indeterminate maps a transport error to the error of a command whose outcome is unknown.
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

// copyCommands gives the attempt its own copies of the commands. An earlier attempt may still settle a command, and the
// client's buffers are reused as soon as it does.
func (a *attempt) copyCommands() {
	for i, e := range a.items {
		a.commands[i] = e.copyCommand()
		a.commands[i].Mode |= a.mode
	}
}

func (e *routed) copyCommand() *coordinator.Command {
	c := e.command
	own := &coordinator.Command{
		RequestID: e.reqID,
		FirstKey:  c.FirstKey, LastKey: c.LastKey, KeyStep: c.KeyStep, Slot: c.Slot,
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

func (g *dispatch) finish() {
	g.router.coordinator.InFlight.End(g.phase)
	if g.timed {
		if stopped := g.timer.Stop(); !stopped {
			g.irregular.Store(true)
		}
	}
	if again := g.retriable(); len(again) > 0 {
		go g.retry(again)
	} else {
		g.complete()
	}
}

// complete tells the caller of start that all commands have their outcomes.
func (g *dispatch) complete() {
	if g.state.CompareAndSwap(dispatchStarting, dispatchFinished) {
		return // Execute has not returned yet, and will return true
	}
	g.done()
}
