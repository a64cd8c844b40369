package command

import (
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// pipeline runs one batch. It is cut into stretches: keyed commands go to the cluster together, and a stretch ends where
// a command has to wait for all before it, or the batch ends.
//
//	gather   commands are looked up and checked in order. Keyed ones are collected; local ones run at once, and when
//	         keyed ones are waiting their replies are put aside.
//	execute  the cluster runs what was collected, here or on other nodes.
//	settle   the replies go out in the order of the commands.
//	end      the command that ended the stretch waits for other clients, or runs on a goroutine of its own.
//
// Local commands see no keys, so running them ahead of keyed ones shows only in the time they take. What they change of
// the session holds for the commands behind them: a keyed command takes database, protocol and quorum along when it is
// collected.
//
// A pipeline is used by one goroutine at a time and then again for another batch, so that serving allocates little.
type pipeline struct {
	h       *Handler
	s       *frontend.Session
	batch   [][][]byte
	done    func()
	resume  func() // p.executed, made once
	settled int    // commands of batch before the present stretch
	next    int    // the first command of batch that was not gathered

	commands []*cluster.Command // all that were ever made, for reuse
	used     int                // those of the present stretch
	items    []item             // replies of the present stretch, in order, from the first keyed command on
	sent     int                // those of items that are in the session's output, or sent
	aside    []byte             // replies of local commands that must wait for their turn
	scratch  scratch
	single   *single // for reuse

	request Request // the command that runs, when it is local or slow
	slow    *Spec   // the command that ends the stretch; nil when none does
	waited  bool    // the present stretch has waited for room
	muted   bool    // the reply of the present command is not wanted
	clock   time.Time
	counts  counts    // the commands that were run since clock
	metered []metered // those of them that meters have yet to count
	copied  int       // bytes of batch when it is a copy
	singly  int       // scripts to come that run by themselves: see script_pipeline.go
	large   int64     // bytes of a large batch, which runs on goroutines of its own; 0 for others
	taken   int64     // of the budget, for the present stretch
}

// item is the reply of one command of a stretch.
type item struct {
	spec *Spec
	// command is what it went to the cluster as. Without one the reply is aside, from start to end.
	command    *cluster.Command
	start, End int
	silent     bool // the client wants no reply
}

func newPipeline(h *Handler) *pipeline {
	p := &pipeline{h: h}
	p.resume = p.executed
	return p
}

func (p *pipeline) begin(s *frontend.Session, batch [][][]byte, done func()) {
	p.s, p.batch, p.done = s, batch, done
	p.settled, p.next, p.large, p.singly = 0, 0, 0, 0
	p.clock = p.h.Now()
}

// run goes on until the batch is done, and then returns true; or until there is something to wait for, and then somebody
// else goes on.
func (p *pipeline) run() bool {
	for {
		if unread := p.s.Unread(); unread > largeOutput {
			if p.s.OutputExceeded() {
				return true
			}
			p.h.unread.Add(unread)
			go p.waitReader(unread)
			return false
		}
		if p.next >= len(p.batch) || p.s.Close {
			return true
		}
		if p.paused() {
			go p.waitPause()
			return false
		}
		if p.crowded() {
			go p.waitRoom()
			return false
		}
		p.gather()
		if p.large > 0 && p.used > 0 {
			p.taken = p.h.budget.take(p.large)
		}
		if p.used > 0 && !p.h.Cluster.Execute(p.commands[:p.used], p.resume) {
			return false
		}
		if !p.settle() || p.slow != nil && !p.End() {
			return false
		}
	}
}

// executed goes on when the cluster has run the stretch.
func (p *pipeline) executed() {
	if !p.settle() || p.slow != nil && !p.End() {
		return
	}
	p.goOn()
}

// goOn runs the rest of the batch after a wait. A large one may wait for others, and the caller must not.
func (p *pipeline) goOn() {
	if p.large > 0 {
		go p.runRest()
		return
	}
	p.runRest()
}

func (p *pipeline) runRest() {
	if p.run() {
		done := p.done
		p.release()
		done()
	}
}

// gather takes commands of the batch up to the first that has to wait.
func (p *pipeline) gather() {
	limit := p.stretch()
	for p.next < len(p.batch) && !p.s.Close && p.slow == nil && p.used < limit && len(p.aside) < maxAside && !p.paused() {
		args := p.batch[p.next]
		p.next++
		p.muted = p.s.NextMuted()
		p.take(args, p.s.Quorum)
	}
}

// take gathers one command.
func (p *pipeline) take(args [][]byte, choice quorum.Choice) {
	spec := p.h.rows(p.s).Find(args)
	if p.s.Debugger != nil && p.debugs(spec, args) {
		return
	}
	if fault := p.refuse(spec, args); fault != "" {
		p.reject(spec, fault)
		return
	}
	p.h.ownName(spec, args)
	if !p.h.wrote.Load() && !spec.changesNothing() && p.s.Account != p.h.Accounts.inner {
		p.h.wrote.Store(true)
	}
	if p.s.Tracker != nil {
		p.h.reads(p.s, spec, args)
	}
	switch {
	case p.s.Multi && !spec.runsInMulti():
		p.queue(spec, args)
		p.meter(spec, args, 0)
	case spec.fullName == "exec" && (p.discardAcross(spec) || p.inSlot(spec, args, choice)):
	case spec.Run != nil && (spec.WaitsOf == nil || !spec.WaitsOf(args)):
		p.keyed(spec, args, choice)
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
	default:
		p.set(spec, args, choice)
		if p.used > 0 || !p.quick(spec) {
			p.slow = spec
		}
	}
}

// reject replies to a command that is not run.
func (p *pipeline) reject(spec *Spec, fault string) {
	p.fault()
	p.h.Stats.reject(spec)
	mark := p.open()
	p.s.Out.Error(fault)
	p.close(nil, mark)
}

// refuse is the error that a command gets before anything is done; empty for none.
func (p *pipeline) refuse(spec *Spec, args [][]byte) string {
	switch {
	case spec == nil:
		return p.h.public.unknown(args)
	case !spec.arityOK(len(args)) && !(p.s.Multi && spec.fits(len(args))):
		return WrongArity(spec)
	case !p.s.Authenticated && spec.Flags&NoAuth == 0 && !p.h.Open():
		return errNoAuth
	case p.h.loading.Load() && spec.Flags&Loading == 0 && p.s.Account != p.h.Accounts.inner:
		return errLoading
	case p.s.Subscriptions() > 0 && p.s.Out.Proto == 2 && !spec.runsSubscribed():
		return errSubscribed(spec)
	case p.s.Monitor && spec.barredFromMonitor():
		return errMonitors
	default:
		from := acl.TopLevel
		if p.s.Multi {
			from = acl.Multi
		}
		if fault := p.h.permit(p.s, spec, args, from); fault != "" {
			return "NOPERM " + fault
		}
		if p.h.keepsToSlots(p.s) && spec.crosses(args) {
			return errCrossSlot
		}
		return ""
	}
}

func (p *pipeline) set(spec *Spec, args [][]byte, choice quorum.Choice) {
	p.request = Request{
		Handler: p.h, Session: p.s, Args: args, Quorum: choice, Reply: &p.s.Out, spec: spec, Databases: p.h.Cluster.Databases(),
	}
}

// prepare fills in what the table knows of a keyed command.
func prepare(c *cluster.Command, spec *Spec, args [][]byte, slot object.Slot) {
	first, last, step := spec.Keys(args)
	*c = cluster.Command{
		Args: args, FirstKey: first, LastKey: last, Step: step, Slot: slot, Mode: spec.ModeFor(args),
		Reply: c.Reply[:0], Element: spec.Element,
	}
	if c.Element < 0 {
		c.Element += len(args)
	}
	if last > first {
		c.Mode |= cluster.AtOnce
	}
}

// command is a command of the cluster that is free.
func (p *pipeline) command() *cluster.Command {
	if p.used == len(p.commands) {
		p.commands = append(p.commands, &cluster.Command{})
	}
	p.used++
	return p.commands[p.used-1]
}

// keyed gathers a command on keys.
func (p *pipeline) keyed(spec *Spec, args [][]byte, choice quorum.Choice) {
	first, last, step := spec.Keys(args)
	slot := object.SlotOf(args[first])
	for i := first + step; i <= last; i += step {
		if object.SlotOf(args[i]) != slot {
			p.set(spec, args, choice)
			p.slow = spec
			return
		}
	}
	c := p.add(spec, args, slot, choice)
	c.Mode |= cluster.Paged
	p.items = append(p.items, item{spec: spec, command: c, silent: p.muted})
	p.ran(spec, args)
}

// add gathers a command for the cluster.
func (p *pipeline) add(spec *Spec, args [][]byte, slot object.Slot, choice quorum.Choice) *cluster.Command {
	c := p.command()
	prepare(c, spec, args, slot)
	c.DB, c.Proto, c.Quorum = p.h.Cluster.Databases().Stored(p.s.DB), p.s.Out.Proto, choice
	if p.s.Tracker != nil {
		c.By = p.h.author(p.s)
	}
	c.Mode |= p.untouched(spec)
	if p.s.Replay {
		c.Mode |= cluster.Replay
	}
	c.MayBeNear = spec.Near
	return c
}

// untouched is the mode by which a command of the client does not count as a use of its keys, or none.
func (p *pipeline) untouched(spec *Spec) cluster.Mode {
	if p.s.NoTouch && spec.Name != "touch" { // TOUCH is meant, as in Redis
		return cluster.Untouched
	}
	return 0
}

// open begins the reply of a local command. It goes aside when replies of keyed commands must come first.
func (p *pipeline) open() (mark int) {
	if p.used > 0 {
		p.s.Out.Buf, p.aside = p.aside, p.s.Out.Buf
	}
	return len(p.s.Out.Buf)
}

// close ends the reply that open began. spec is nil when the command was refused.
func (p *pipeline) close(spec *Spec, mark int) {
	p.replied(spec, mark)
	if p.used == 0 {
		return
	}
	end := len(p.s.Out.Buf)
	p.s.Out.Buf, p.aside = p.aside, p.s.Out.Buf
	switch last := len(p.items) - 1; {
	case end == mark:
	case last >= 0 && p.items[last].command == nil:
		p.items[last].End = end
	default:
		p.items = append(p.items, item{start: mark, End: end})
	}
}

// replied counts a command that was run here, whose reply begins at mark, and drops a reply that the client does not want.
func (p *pipeline) replied(spec *Spec, mark int) {
	reply := p.s.Out.Buf[mark:]
	if len(reply) > 0 && reply[0] == '-' {
		p.h.Stats.fail(spec, reply)
	}
	if p.muted && p.s.Replies() != frontend.ReplyOn && (spec == nil || !spec.Pushes) { // CLIENT REPLY ON is answered
		p.s.Out.Buf = p.s.Out.Buf[:mark]
	}
	if spec != nil {
		args := p.request.Args
		p.meter(spec, args, len(reply))
		if p.request.shown {
			args = nil
		}
		p.ran(spec, args)
	}
}

// ran counts a command, and notes it as the connection's last. Clients that monitor are told of it, unless args are nil.
func (p *pipeline) ran(spec *Spec, args [][]byte) {
	p.counts.add(spec)
	p.s.Ran(&spec.fullName)
	if args != nil {
		p.h.show(p.s, spec, args)
	}
}

// settle sends the replies of a stretch that the cluster has run. It reports true when that is done; otherwise somebody else goes on.
func (p *pipeline) settle() bool {
	if p.taken > 0 {
		p.h.budget.give(p.taken)
		p.taken = 0
	}
	if p.sent == 0 {
		p.measure()
	}
	out := &p.s.Out
	for ; p.sent < len(p.items); p.sent++ {
		it := &p.items[p.sent]
		if it.command == nil {
			out.Buf = append(out.Buf, p.aside[it.start:it.End]...)
			continue
		}
		if c := it.command; c.Rest != nil && c.Err == nil && !it.silent {
			go p.sendPages(c)
			return false
		}
		p.meter(it.spec, it.command.Args, len(it.command.Reply))
		if p.sendLong(it) {
			continue
		}
		mark := len(out.Buf)
		SendReply(out, it.command)
		if len(out.Buf) > mark && out.Buf[mark] == '-' {
			p.h.Stats.fail(it.spec, out.Buf[mark:])
		}
		if it.silent {
			out.Buf = out.Buf[:mark]
		}
	}
	p.items, p.aside = p.items[:0], p.aside[:0]
	p.used, p.sent = 0, 0
	if p.slow == nil {
		p.count()
	}
	return true
}

// count adds what was run since the last time to the statistics.
func (p *pipeline) count() {
	now := p.h.Now()
	p.h.observe(p, now.Sub(p.clock), now)
	p.countMetered(now)
	p.clock = now
	p.settled = p.next
	p.counts = p.counts[:0]
}

// countBefore adds what was run before the command that ended the stretch.
func (p *pipeline) countBefore() {
	p.next--
	p.count()
	p.next++
}

const (
	// keepCommands and keepReply bound what an idle pipeline holds on to: commands, and bytes of one reply.
	keepCommands = 1024
	keepReply    = 4 << 10
)

// release gives the pipeline back for another batch.
func (p *pipeline) release() {
	p.keepQueued()
	p.scratch.clear()
	p.metered = nil
	if len(p.commands) > keepCommands {
		p.commands = p.commands[:keepCommands:keepCommands]
		p.items, p.counts = nil, nil
	}
	for _, c := range p.commands {
		c.Args, c.Known, c.Err = nil, nil, nil
		if cap(c.Reply) > keepReply {
			frontend.Free(c.Reply)
			c.Reply = nil
		}
	}
	if cap(p.aside) > keepReply {
		p.aside = nil
	}
	p.s, p.batch, p.done, p.request = nil, nil, nil, Request{}
	p.h.pipelines.Put(p)
}
