package coordinator

import (
	"bytes"
	"errors"
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// run runs the commands in order. A batch without writes needs no applier, but where it must merge first; and where it
// has asked, it has looked its keys up already, unless they have changed since.
func (b *batch) run() {
	if b.step != nil {
		b.runStep()
		return
	}
	if b.far || b.outrun || len(b.merges) > 0 {
		b.sendFar() // they would not see just what was confirmed
	}
	for _, m := range b.merges {
		b.tasks = append(b.tasks, &m.Task)
	}
	for i := range b.ops {
		if o := &b.ops[i]; !o.finished() {
			b.tasks = append(b.tasks, &o.Task)
		}
	}
	b.doubt = beginDoubt(&b.c.replica.unsure, b.ops)
	start := b.c.Store.Do
	if !b.writes && !b.atOnce && len(b.merges) == 0 {
		start = b.c.Store.Read
		if b.view != nil && !b.outrun {
			start = b.view.Read
		}
	}
	callIfFinished(start(b.tasks, b.resume), b.resume)
}

// ran goes on when the commands have run.
func (b *batch) ran() {
	b.unplan()
	if b.due.Load() {
		b.sendFar()
	}
	for _, m := range b.merges {
		if m.Err != nil && m.op.Err == nil {
			m.op.Err = m.Err // the command ran without what it should have seen
		}
	}
	for i := range b.ops {
		switch o := &b.ops[i]; {
		case o.finished():
		case o.Err != nil:
			b.c.replica.once.Forget(o.mark)
			o.unrun()
			o.fail(errorOf(o.Err))
		case o.state == opLate:
			o.fail(ErrLate)
		case !b.writes || o.wasSole():
			o.state = opDone
		}
	}
	b.repair()
	switch {
	case !b.writes:
		b.finishReads()
	case b.step != nil:
		b.entrust()
	default:
		b.replicate()
	}
}

// errorOf is the error of a command for its sender: a store that is closed, has failed or has no room is one node's
// affair, and no news to clients as long as others can take over.
func errorOf(err error) error {
	switch {
	case errors.Is(err, engine.ErrClosed):
		return ErrClosed
	case errors.Is(err, engine.ErrFailed):
		return ErrIndeterminate
	case errors.Is(err, engine.ErrNoRoom):
		return ErrNoRoom
	}
	return err
}

// Run runs the command in the applier, or in a view when the whole batch only reads.
//
// It may be run again after it was stopped, and then replies anew.
func (o *op) Run(access *engine.Access) {
	if o.state != opPlanned {
		o.command.Reply = o.command.Reply[:o.replied]
		o.unrun()
	}
	o.state, o.replied = opRan, len(o.command.Reply)
	if !o.mayBegin() || o.b.tardy.Load() && o.follows(func(before *op) bool { return before.state == opLate }) {
		o.state = opLate
		o.b.tardy.Store(true)
		return
	}
	if o.command.Near && o.endsSoon(access) {
		o.b.due.Store(true)
		return
	}
	if access.Alone() && o.command.Mode&Paged != 0 {
		o.runPaged(access)
		return
	}
	if o.b.short.Load() && o.follows(func(before *op) bool { return errors.Is(before.Task.Err, engine.ErrNoRoom) }) {
		access.Refuse(engine.ErrNoRoom)
		return
	}
	for _, m := range o.read.overlay {
		m.Run(access)
	}
	o.b.c.Runner.Run(access, o.command)
	o.noteEvents(access)
	if errors.Is(access.Refused(), engine.ErrNoRoom) {
		o.b.short.Store(true)
	}
	o.noteLone(access)
	o.note(access)
}

// follows reports whether a command of the same slot that came before has not run here, and goes to another node: where
// that goes this one goes too, or the two would change places. Commands of a slot run one after the other.
func (o *op) follows(left func(before *op) bool) bool {
	for i := range o.b.ops {
		before := &o.b.ops[i]
		if before == o {
			return false
		}
		if before.Slot == o.Slot && left(before) {
			return true
		}
	}
	return false
}

// Keys are the command's keys.
func (o *op) Keys(yield func(object.Key) bool) { o.command.Keys(yield) }

// Element is the member or field that the command names.
func (o *op) Element() (key object.Key, name []byte, ok bool) {
	c := o.command
	if c.Element <= c.FirstKey || c.Element >= len(c.Args) {
		return key, nil, false
	}
	return c.Key(c.FirstKey), c.Args[c.Element], true
}

// wasSole reports whether the store had no others when the command ran, whatever the ring is by now.
func (o *op) wasSole() bool {
	for i := range o.Changes {
		if o.Changes[i].Sole {
			return true
		}
	}
	return false
}

// runPaged runs a command by itself. Once the first page has been handed over the command is done and may be used
// again, so what goes on is a copy.
func (o *op) runPaged(access *engine.Access) {
	command, runner := o.command, o.b.c.Runner
	command.Rest = nil
	command.Reply = bytes.Clone(command.Reply) // without the room for what was found before it was stopped
	p := &pages{access: access, queue: make(chan []byte), gone: make(chan struct{})}
	p.first = func(page []byte) {
		command.Reply = append(command.Reply, page...)
		command.Rest = p
		access.Answered()
	}
	own := *command
	own.Reply, own.pages = nil, p
	own.Args = make([][]byte, len(command.Args))
	for i, arg := range command.Args {
		own.Args[i] = bytes.Clone(arg)
	}
	p.err = errCut // should the runner panic
	defer func() {
		if p.first == nil {
			close(p.queue)
		}
	}()
	for _, m := range o.read.overlay {
		m.Run(access)
	}
	runner.Run(access, &own)
	switch {
	case p.first != nil:
		command.Reply = append(command.Reply, own.Reply...)
		command.Rest = own.Rest
	case access.Failed() == nil:
		p.send(own.Reply)
		if access.Failed() == nil {
			p.err = nil
		}
	}
}

// mayBegin reports whether the command may run here: no later attempt was promised, and if it is the first its time is
// not over. Further attempts have asked the other stores, so they may take the time that it takes: on slow links all
// would be late.
func (o *op) mayBegin() bool {
	if !o.mark.Marked() {
		return true
	}
	if o.mark.Attempt == 0 && !o.command.Before.IsZero() && !time.Now().Before(o.command.Before) {
		return false
	}
	return o.b.c.replica.once.Admits(o.mark)
}

// note notes that this store holds the effect of the command, unless its body was stopped.
func (o *op) note(access *engine.Access) {
	if o.mark.Marked() && access.Refused() == nil {
		o.b.c.replica.once.Note(o.mark, o.shortReply(), access.Now())
		o.unshare(access)
	}
}

func (o *op) shortReply() []byte {
	if reply := o.command.Reply[o.replied:]; len(reply) <= longestReply {
		return reply
	}
	return nil
}

// unshare notes that only this store holds what the command has changed.
func (o *op) unshare(access *engine.Access) {
	if o.once.lone || len(o.primaries) < 2 && o.future == nil {
		return // nothing of it is ever taken back
	}
	effect := dedup.Effect{Mark: o.mark}
	if o.command.FirstKey == o.command.LastKey {
		effect.Reply = o.shortReply() // one of several keys is not the whole effect, and must not be taken for it
	}
	o.once.unshared = o.once.oneKey[:0]
	for key := range o.Keys {
		edit := access.Edited(key)
		if edit == nil {
			continue
		}
		if added := o.b.c.replica.unshared.Add(key, edit.Dot(), effect); added {
			o.once.unshared = append(o.once.unshared, key)
		}
	}
}

// unrun forgets that, for the run of the command has had no effect.
func (o *op) unrun() {
	for _, key := range o.once.unshared {
		o.b.c.replica.unshared.Drop(key, o.mark)
	}
	o.once.unshared = nil
}

// beginDoubt notes the marked commands among those that are about to run. It returns nil when there are none.
func beginDoubt(u *unsure, ops []op) *doubt {
	var d *doubt
	for i := range ops {
		o := &ops[i]
		if o.finished() || !o.mark.Marked() {
			continue
		}
		if d == nil {
			d = u.take()
			d.before = math.MaxInt64 // when another node is asked is not known here
			if !o.command.Before.IsZero() {
				d.before = o.command.Before.Sub(u.begun).Microseconds()
			}
		}
		for key := range o.command.Keys {
			d.keys = append(d.keys, key)
		}
	}
	if d != nil {
		u.add(d)
	}
	return d
}

// noteLone notes what the command has changed, when this store alone may acknowledge it.
func (o *op) noteLone(access *engine.Access) {
	if o.choice.W != 1 || !o.writes || o.StandsFor != nil || len(o.primaries) < 2 || access.Refused() != nil {
		return
	}
	for key := range o.Keys {
		edit := access.Edited(key)
		if edit == nil {
			continue
		}
		o.once.lone = true
		if err := o.b.c.replica.lone.note(o.b.c.Store, o.Slot, loneChange{o.mark, edit.Dot().Time}); err != nil {
			access.Refuse(err)
		}
	}
}

// noteEvents follows every run of a command, in the order of the slot: what an earlier one noted did not happen.
func (o *op) noteEvents(access *engine.Access) {
	order := o.b.c.Events
	if o.noted != nil {
		order.Settle(o.noted, false)
		o.noted = nil
	}
	if len(o.command.Events) > 0 && order != nil && access.Refused() == nil {
		o.noted = order.Add(o.Slot, o.command.Events)
	}
}

// unplan notes that the writes of a batch have run, or will not.
func (b *batch) unplan() {
	if !b.planned {
		return
	}
	b.planned = false
	for i := range b.ops {
		b.c.drains.plan(b.ops[i].command, -1)
	}
	b.c.drains.over()
}
