package pipeline

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// gather takes commands of the batch up to the first that has to wait.
func (p *pipeline) gather() {
	limit := p.segmentLimit()
	for p.next < len(p.batch) && !p.s.Close && !p.ended && p.used < limit && len(p.aside) < maxAside && !p.paused() {
		args := p.batch[p.next]
		p.next++
		p.muted = p.s.NextMuted()
		p.take(args, p.s.Quorum)
	}
}

// take gathers one command.
func (p *pipeline) take(args [][]byte, choice quorum.Choice) {
	spec := p.h.TableFor(p.s).Find(args)
	if p.s.Debugger != nil {
		if as, refusal := eval.ForDebugger(p.h, p.s, spec, args); as != nil {
			p.takeDebugged(as, args, refusal)
			return
		}
	}
	if refusal := p.h.Refusal(p.s, spec, args); refusal != "" {
		p.reject(spec, refusal)
		return
	}
	p.h.Accept(p.s, spec, args)
	if p.s.Tracker != nil {
		p.owner.TrackReads(p.s, spec, args)
	}
	switch {
	case p.s.Multi && !spec.RunsInMulti():
		mark := p.open()
		transaction.Queue(p.h, p.s, spec, args, &p.scratch)
		p.close(nil, mark)
		p.recorder.Meter(spec, args, 0)
	case spec.Run != nil && (spec.WaitsOf == nil || !spec.WaitsOf(args)):
		p.keyed(spec, args, choice)
	case spec.FullName() == "exec":
		p.takeExec(spec, args, choice)
	case spec.Inner != nil:
		p.set(spec, args, choice)
		mark := p.open()
		inner := spec.Inner(&p.request)
		p.close(spec, mark)
		if inner != nil {
			p.take(inner, p.request.Quorum)
		}
	case spec.Local != nil:
		p.set(spec, args, choice)
		mark := p.open()
		spec.Local(&p.request)
		p.close(spec, mark)
	case p.used > 0:
		p.set(spec, args, choice)
		p.ended = true
	default:
		p.set(spec, args, choice)
		answered := p.quick()
		p.ended = !answered
	}
}

// takeDebugged gathers a command for the script debugger.
func (p *pipeline) takeDebugged(spec *command.Spec, args [][]byte, refusal string) {
	if refusal != "" {
		p.reject(spec, refusal)
		return
	}
	p.set(spec, command.CopyOf(args), p.s.Quorum)
	p.debugged, p.ended = true, true
}

// takeExec gathers EXEC: as a keyed command if its keys are in one slot, and otherwise as the end of the segment.
func (p *pipeline) takeExec(exec *command.Spec, args [][]byte, choice quorum.Choice) {
	if p.h.RefusesExecSlots(p.s) {
		command.EndMulti(p.s)
		p.reject(exec, command.ErrCrossSlot)
		return
	}
	packed, ok := transaction.PackExec(p.h, p.s, &p.scratch, &p.recorder)
	if !ok {
		p.set(exec, args, choice)
		p.ended = true
		return
	}
	c := p.add(p.h.Table().Find(packed.Args), packed.Args, packed.Slot, choice)
	c.Mode, c.Known = packed.Mode|c.Mode&(cluster.Untouched|cluster.Replay), packed.Known
	p.items = append(p.items, item{spec: exec, command: c, silent: p.muted})
	p.recorder.Ran(exec, args)
}

// reject replies to a command that is not run.
func (p *pipeline) reject(spec *command.Spec, refusal string) {
	mark := p.open()
	p.h.Reject(p.s, spec, refusal)
	p.close(nil, mark)
}

// set makes a command the present request.
func (p *pipeline) set(spec *command.Spec, args [][]byte, choice quorum.Choice) {
	p.request, p.tried, p.debugged = p.h.NewRequest(p.s, spec, args, choice), false, false
}

// freeCommand is a command of the cluster that is free.
func (p *pipeline) freeCommand() *cluster.Command {
	if p.used == len(p.commands) {
		p.commands = append(p.commands, &cluster.Command{})
	}
	p.used++
	return p.commands[p.used-1]
}

// keyed gathers a command on keys.
func (p *pipeline) keyed(spec *command.Spec, args [][]byte, choice quorum.Choice) {
	first, last, step := spec.Keys(args)
	slot := object.SlotOf(args[first])
	for i := first + step; i <= last; i += step {
		if object.SlotOf(args[i]) != slot {
			p.set(spec, args, choice)
			p.ended = true
			return
		}
	}
	c := p.add(spec, args, slot, choice)
	c.Mode |= cluster.Paged
	p.items = append(p.items, item{spec: spec, command: c, silent: p.muted})
	p.recorder.Ran(spec, args)
}

// add gathers a command for the cluster.
func (p *pipeline) add(spec *command.Spec, args [][]byte, slot object.Slot, choice quorum.Choice) *cluster.Command {
	c := p.freeCommand()
	command.Prepare(c, spec, args, slot)
	c.DB, c.Proto, c.Quorum = p.h.Cluster.Databases().Stored(p.s.DB), p.s.Out.Proto, choice
	if p.s.Tracker != nil {
		c.By = p.h.Author(p.s)
	}
	c.Mode |= p.untouched(spec)
	if p.s.Replay {
		c.Mode |= cluster.Replay
	}
	c.MayBeNear = spec.Near
	return c
}

// untouched is the mode by which a command of the client does not count as a use of its keys, or none.
func (p *pipeline) untouched(spec *command.Spec) cluster.Mode {
	if p.s.NoTouch && spec.Name != "touch" { // TOUCH is meant, as in Redis
		return cluster.Untouched
	}
	return 0
}

// mayJoin reports whether the next command of the batch may run together with that which ended the segment, if it is of
// its kind.
func (p *pipeline) mayJoin() bool {
	return p.next < len(p.batch) && !p.paused() && p.request.Quorum == p.s.Quorum && p.large == 0 &&
		p.s.Tracker == nil && p.s.Replies() == frontend.ReplyOn &&
		!p.muted && p.s.Debugger == nil && p.h.PublicTable() == p.h.Table()
}
