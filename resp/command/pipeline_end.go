package command

import "github.com/kindredkv/kindred/resp/frontend"

// A command that ends a stretch waits for other clients, is a step, or runs on a goroutine of its own.

// End runs the command that ended the stretch. It reports true when that is done; otherwise somebody else goes on.
func (p *pipeline) End() bool {
	if p.request.debugged {
		go p.debug()
		return false
	}
	if p.h.sendsSteps(p.s) && !p.slow.glances() {
		if errand := p.errandOf(); errand != nil {
			go p.sendStep(errand)
			return false
		}
	}
	return p.endHere()
}

// endHere is End at this node.
func (p *pipeline) endHere() bool {
	switch {
	case p.slow.Block != nil:
		return p.block()
	case p.slow.glances() && p.h.Cluster.Sole():
		return p.readsHere() || p.stepped()
	case p.slow.glances():
		return p.glance()
	case p.slow.Steps:
		return p.scripted()
	case p.slow.inStep():
		return p.stepped()
	case p.slow.fullName == "exec":
		return p.exec()
	}
	if p.quick(p.slow) {
		p.slow = nil
		p.count()
		return true
	}
	go p.wait()
	return false
}

// wait runs the command that ended the stretch.
func (p *pipeline) wait() {
	spec := p.slow
	p.slow = nil
	p.request.Ctx = p.s.Context()
	p.keepQueued()
	if spec.Flags&Blocking != 0 || spec.Waits {
		p.countBefore() // own forgets the commands before this one
		p.own()
		p.request.copied = p.copied
	}
	mark := len(p.s.Out.Buf)
	spec.MayWait(&p.request)
	if p.request.waited {
		mark = 0            // what stood before was sent
		p.clock = p.h.Now() // the time that a client has waited is not what the command took
	}
	p.replied(spec, mark)
	p.count()
	p.goOn()
}

// mayJoin reports whether the next command of the batch may run together with that which ended the stretch, if it is of its kind.
func (p *pipeline) mayJoin() bool {
	return p.next < len(p.batch) && !p.paused() && p.request.Quorum == p.s.Quorum && p.large == 0 && p.s.Tracker == nil && p.s.Replies() == frontend.ReplyOn &&
		!p.muted && p.s.Debugger == nil && p.h.public == p.h.table
}
