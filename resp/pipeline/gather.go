package pipeline

import (
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// gather collects the next segment: the commands up to the first one that must wait for its predecessors.
func (p *pipeline) gather() {
	limit, open := p.segmentLimit(), true
	for open && p.next < len(p.batch) && !p.s.Close && p.used+p.inPlace.Len() < limit &&
		len(p.buffered) < maxBuffered && p.messages.bytes < maxMessageBytes && !p.paused() &&
		!p.mustAwaitSubscriptions() {
		args := p.batch[p.next]
		p.next++
		p.muted = p.s.NextMuted()
		p.gatherOne(args, p.s.Quorum)
		if p.ended {
			open = p.gatherMessage() || p.gatherRemote()
		}
	}
	p.endInPlace()
}

// gatherOne checks one command, and then queues it for EXEC, collects it, runs it, or ends the segment with it.
func (p *pipeline) gatherOne(args [][]byte, choice ring.Quorum) {
	spec := p.h.TableFor(p.s).Find(args)
	if p.s.Debugger != nil {
		if as, refusal := eval.ForDebugger(p.h, p.s, spec, args); as != nil {
			p.gatherDebugged(as, args, refusal)
			return
		}
	}
	if refusal := p.h.Refusal(p.s, spec, args, choice); refusal != "" {
		if spec != nil && spec.FullName() == "exec" { // a client takes any reply for the end of its transaction
			command.EndMulti(p.s)
			refusal = command.ExecAbortPrefix + strings.TrimPrefix(refusal, "ERR ")
		}
		p.reject(spec, refusal)
		return
	}
	p.h.Accept(p.s, spec, args)
	if p.s.Tracker != nil {
		p.owner.TrackReads(p.s, spec, args)
	}
	if p.gatherInPlace(spec, args, choice) {
		return
	}
	p.runInPlace()
	switch {
	case p.s.Multi && !spec.RunsInMulti():
		replyStart := p.beginReply()
		transaction.Queue(p.h, p.s, spec, args, &p.scratch)
		p.endReply(nil, replyStart)
		p.recorder.MeterRequest(spec, args)
	case spec.Run != nil && (spec.NeedsMayWait == nil || !spec.NeedsMayWait(args)):
		p.gatherKeyed(spec, args, choice)
	case spec.FullName() == "exec":
		p.gatherExec(spec, args, choice)
	case spec.Inner != nil:
		p.setRequest(spec, args, choice)
		replyStart := p.beginReply()
		inner := spec.Inner(&p.request)
		p.endReply(spec, replyStart)
		if inner != nil {
			p.gatherOne(inner, p.request.Quorum)
		} else {
			p.beginTracked(spec)
		}
	case spec.Local != nil:
		p.setRequest(spec, args, choice)
		replyStart := p.beginReply()
		spec.Local(&p.request)
		p.endReply(spec, replyStart)
	case len(p.items) > 0 || p.inPlace.unflushed:
		p.setRequest(spec, args, choice)
		p.ended = true
	default:
		p.setRequest(spec, args, choice)
		replied := p.quick()
		p.ended = !replied
	}
}

// gatherDebugged ends the segment with a command for the script debugger.
func (p *pipeline) gatherDebugged(spec *command.Spec, args [][]byte, refusal string) {
	if refusal != "" {
		p.reject(spec, refusal)
		return
	}
	p.beginTracked(spec)
	p.setRequest(spec, command.CopyOf(args), p.s.Quorum)
	p.debugged, p.ended = true, true
}

// gatherExec collects EXEC as one keyed command if PackExec can pack it, and otherwise ends the segment with it.
func (p *pipeline) gatherExec(exec *command.Spec, args [][]byte, choice ring.Quorum) {
	if p.h.RefusesExecSlots(p.s) {
		command.EndMulti(p.s)
		p.reject(exec, command.ErrCrossSlot)
		return
	}
	if p.s.Multi {
		choice = p.s.Transaction.Quorum
	}
	queued := p.s.Transaction.Commands
	packed, ok := transaction.PackExec(p.h, p.s, &p.scratch)
	if !ok {
		p.setRequest(exec, args, choice)
		p.ended, p.queued = true, queued
		return
	}
	c := p.add(p.h.Table().Find(packed.Args), packed.Args, packed.Slot, choice)
	c.Mode, c.Known = packed.Mode|c.Mode&(cluster.NoTouch|cluster.Replay), packed.Known
	p.items = append(p.items, item{spec: exec, command: c, silent: p.muted})
	p.recorder.SentExec(c, queued)
	p.recorder.Ran(exec, args)
}

// reject replies to a command that is not run.
func (p *pipeline) reject(spec *command.Spec, refusal string) {
	p.beginTracked(spec)
	p.runInPlace()
	replyStart := p.beginReply()
	p.h.Reject(p.s, spec, refusal)
	p.endReply(nil, replyStart)
}

// beginTracked counts a command that does not reach TrackReads as the next one after CLIENT CACHING.
func (p *pipeline) beginTracked(spec *command.Spec) {
	if p.s.Tracker != nil {
		p.owner.BeginCommand(p.s, spec)
	}
}

// setRequest makes a command the current request.
func (p *pipeline) setRequest(spec *command.Spec, args [][]byte, choice ring.Quorum) {
	p.request, p.tried, p.debugged = p.h.NewRequest(p.s, spec, args, choice), false, false
}

// freeCommand returns the next unused cluster.Command, allocating one if needed.
func (p *pipeline) freeCommand() *cluster.Command {
	if p.used == len(p.commands) {
		p.commands = append(p.commands, &cluster.Command{})
	}
	p.used++
	p.touched = max(p.touched, p.used)
	return p.commands[p.used-1]
}

// gatherKeyed collects a keyed command, or ends the segment with it if its keys span slots.
func (p *pipeline) gatherKeyed(spec *command.Spec, args [][]byte, choice ring.Quorum) {
	first, last, step := spec.Keys(args)
	slot := object.SlotOf(args[first])
	for i := first + step; i <= last; i += step {
		if object.SlotOf(args[i]) != slot {
			p.setRequest(spec, args, choice)
			p.ended = true
			return
		}
	}
	c := p.add(spec, args, slot, choice)
	c.Mode |= cluster.Paged
	p.items = append(p.items, item{spec: spec, command: c, silent: p.muted})
	p.recorder.Ran(spec, args)
}

// add appends a command, with the session's current state, to those that execute will submit.
func (p *pipeline) add(spec *command.Spec, args [][]byte, slot object.Slot, choice ring.Quorum) *cluster.Command {
	c := p.freeCommand()
	command.Prepare(c, spec, args, slot)
	c.DB, c.Proto, c.Quorum = p.h.Cluster.Databases().Stored(p.s.DB), p.s.Out.Proto, choice
	p.h.ApplySession(c, spec, p.s)
	c.AllowFollowerRead = spec.AllowFollowerRead
	return c
}

// mayJoin reports whether the next command may be batched with the one that ended the segment.
func (p *pipeline) mayJoin() bool {
	return p.next < len(p.batch) && p.h.Clients.Paused() == frontend.NotPaused && p.request.Quorum == p.s.Quorum &&
		p.large == 0 && p.owner.Untracked(p.s) && p.s.Replies() == frontend.ReplyOn &&
		!p.muted && p.s.Debugger == nil
}

// accepts reports whether known commands that lie ahead would all be accepted, and none is renamed. It leaves no trace
// in the ACL log.
func (p *pipeline) accepts(commands [][][]byte) bool {
	for i, args := range commands {
		spec := p.h.Table().Find(args)
		if spec != p.h.TableFor(p.s).Find(args) || !spec.ArityOK(len(args)) || !p.h.AllowsAll(p.s, commands[i:i+1]) ||
			p.h.Refusal(p.s, spec, args, p.s.Quorum) != "" {
			return false
		}
	}
	return true
}
