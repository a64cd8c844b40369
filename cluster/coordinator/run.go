package coordinator

import (
	"bytes"
	"errors"
	"math"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// run is the run phase. It first merges what the replicas have returned.
func (b *batch) run() {
	if len(b.merges) == 0 {
		b.runCommands()
		return
	}
	for _, m := range b.merges {
		b.tasks = append(b.tasks, &m.Task)
	}
	callIfFinished(b.c.Store.Do(b.tasks, b.merged), b.merged)
}

// merged refuses the commands that would run without data that they should see, and runs the others.
func (b *batch) merged() {
	for _, m := range b.merges {
		if m.Err != nil && !m.op.finished() {
			m.op.move(errorOf(m.Err))
		}
	}
	clear(b.tasks)
	b.tasks, b.viewStale = b.tasks[:0], true
	b.runCommands()
}

// runCommands executes the commands in order. A read-only batch bypasses the shards, unless it is atomic. It reuses the
// view of the read phase if that is still current.
func (b *batch) runCommands() {
	if b.txn != nil {
		b.runTxn()
		return
	}
	if b.anyMoved {
		b.moveFollowers()
	}
	b.viewStale = b.viewStale || (b.view != nil && b.votedMeanwhile())
	if b.unconfirmed || b.viewStale {
		b.failFollowerReads() // they would not see exactly what was confirmed
	}
	if b.refreshes {
		b.ran()
		return
	}
	for i := range b.ops {
		if o := &b.ops[i]; !o.finished() {
			b.tasks = append(b.tasks, &o.Task)
		}
	}
	b.inDoubt = trackInDoubt(&b.c.replica.inDoubt, b.ops)
	start := b.c.Store.Do
	if !b.writes && !b.atomic {
		start = b.c.Store.Read
		if b.view != nil && !b.viewStale {
			start = b.view.Read
		}
	}
	callIfFinished(start(b.tasks, b.resume), b.resume)
}

// ran continues after the store has run and committed the commands.
func (b *batch) ran() {
	if before := b.inDoubt; b.assignedIDs.Load() {
		b.assignedIDs.Store(false)
		b.inDoubt = trackInDoubt(&b.c.replica.inDoubt, b.ops)
		if before != nil {
			b.c.replica.inDoubt.end(before)
		}
	}
	b.unplan()
	if b.nearExpiry.Load() {
		b.failFollowerReads()
	}
	for i := range b.ops {
		switch o := &b.ops[i]; {
		case o.finished():
		case o.Err != nil:
			o.forgetEffect()
			o.fail(errorOf(o.Err))
		case o.state == opLate:
			o.fail(ErrLate)
		case !b.writes || o.wasStandalone():
			o.state = opDone
		}
	}
	b.repair()
	switch {
	case !b.writes:
		b.finishReads()
	case b.txn != nil:
		b.writeBatchLog()
	default:
		b.passOnReplies()
		b.replicate()
	}
}

// errorOf translates a store error for the command's sender. A closed, failed or full store affects only this node, and
// clients need not see the error if another node can take over.
func errorOf(err error) error {
	switch {
	case errors.Is(err, engine.ErrClosed):
		return ErrClosed
	case errors.Is(err, engine.ErrFailed):
		return ErrIndeterminate
	case errors.Is(err, engine.ErrDiskFull):
		return ErrNoRoom
	}
	return err
}

// Run runs the command on its shard, or on a view if the whole batch is read-only.
//
// The store may stop a run and repeat it, even after it has returned. Nothing of the earlier run may then remain.
func (o *op) Run(access *engine.Access) {
	if o.state != opPlanned {
		o.command.Reply = o.command.Reply[:o.replied]
		o.forgetEffect()
	}
	o.state, o.replied = opRan, len(o.command.Reply)
	if !o.mayBegin() ||
		(o.b.anyLate.Load() && o.followsMoved(func(before *op) bool { return before.state == opLate })) {
		o.state = opLate
		o.b.anyLate.Store(true)
		return
	}
	if o.command.FollowerRead && o.expiresSoon(access) {
		o.b.nearExpiry.Store(true)
		return
	}
	if request := o.command.request; request != nil && access.OnSlowPath() {
		request.KeepAlive()
	}
	if access.InBackground() && o.command.Mode&Paged != 0 {
		runPaged(o.b.c.Runner, access, o.command, o.read.overlay)
		return
	}
	if (o.b.diskFull.Load() || o.b.c.Store.DiskNearlyFull()) && // the store refuses a large tree after Run
		o.followsMoved(func(before *op) bool { return errors.Is(before.Task.Err, engine.ErrDiskFull) }) {
		access.Refuse(engine.ErrDiskFull)
		return
	}
	for _, m := range o.read.overlay {
		m.Run(access)
	}
	o.b.c.Runner.Run(access, o.command)
	o.noteEvents(access)
	if errors.Is(access.Refused(), engine.ErrDiskFull) {
		o.b.diskFull.Store(true)
	}
	o.noteUnreplicated(access)
	o.assignID()
	o.recordEffect(access)
}

// RunSimple implements txn.SimpleFunc for the usual write. Whatever Run treats specially is left to that.
func (o *op) RunSimple(access *engine.SimpleAccess) bool {
	runner, b, replied := o.b.c.simple, o.b, len(o.command.Reply)
	if runner == nil || o.state != opPlanned || !o.writes || o.choice.W == 1 || b.anyLate.Load() || b.diskFull.Load() {
		return false
	}
	if !runner.RunSimple(access, o.command) || !o.mayBegin() {
		o.command.Reply = o.command.Reply[:replied]
		return false
	}
	o.state, o.replied = opRan, replied
	o.assignID()
	if o.reqID.IsSet() {
		edited := access.Edited()
		o.recordReply(access.Now())
		o.addUnshared(o.command.Key(o.command.FirstKey), edited.Base, edited.Dot)
	}
	return true
}

// assignID gives a request id to a blind write of this node's clients if it builds on an unshared change. It is aborted
// if that change is rolled back, and only a command with an id can be retried then. Other local writes need none.
func (o *op) assignID() {
	unshared := &o.b.c.replica.unshared
	o.dedup.blind = o.command.Mode&(Read|Write|Idempotent) == Write|Idempotent
	local := o.command.request == nil && o.FallbackFor == nil
	if o.reqID.IsSet() || !o.dedup.blind || !local || o.choice.W == 1 || !unshared.Any() {
		return
	}
	for key := range o.Keys {
		if unshared.Has(key) {
			o.reqID, o.dedup.assigned = o.b.c.NewRequestID(), true
			o.b.assignedIDs.Store(true)
			return
		}
	}
}

// followsMoved reports whether an earlier command of the same slot matches left, meaning that it goes to another node.
// This command must then go there too, or the two would be reordered. The commands of a slot run sequentially.
func (o *op) followsMoved(left func(before *op) bool) bool {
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

// Keys yields the command's keys.
func (o *op) Keys(yield func(object.Key) bool) { o.command.Keys(yield) }

// Element is the member or field that the command names.
func (o *op) Element() (key object.Key, name, score []byte, ok bool) { return o.command.element() }

func (c *Command) element() (key object.Key, name, score []byte, ok bool) {
	if c.Element <= c.FirstKey || c.Element >= len(c.Args) {
		return key, nil, nil, false
	}
	if c.Element-1 > c.FirstKey {
		score = c.Args[c.Element-1]
	}
	return c.Key(c.FirstKey), c.Args[c.Element], score, true
}

// wasStandalone reports whether the store had no peers when the command ran, whatever the ring is now.
func (o *op) wasStandalone() bool {
	for i := range o.Changes {
		if o.Changes[i].Standalone {
			return true
		}
	}
	return false
}

// runPaged runs a command with a streamed reply. The runner gets a copy, because the command is done, and may be
// reused, once the first page is emitted.
func runPaged(runner Runner, access *engine.Access, command *Command, overlay []*merge) {
	command.Remainder = nil
	command.Reply = bytes.Clone(command.Reply) // release the capacity that the stopped run used
	p := &pages{access: access, queue: make(chan []byte), gone: make(chan struct{})}
	p.first = func(page []byte) {
		command.Reply = append(command.Reply, page...)
		command.Remainder = p
		access.FinishEarly()
	}
	own := *command
	own.Reply, own.pages = nil, p
	own.Args = make([][]byte, len(command.Args))
	for i, arg := range command.Args {
		own.Args[i] = bytes.Clone(arg)
	}
	p.err = errTruncated // should the runner panic
	defer func() {
		if p.first == nil {
			close(p.queue)
		}
	}()
	for _, m := range overlay {
		m.Run(access)
	}
	runner.Run(access, &own)
	switch {
	case p.first != nil:
		command.Reply = append(command.Reply, own.Reply...)
	case access.Refused() == nil:
		p.send(own.Reply)
		if access.Refused() == nil {
			p.err = nil
		}
	}
}

// mayBegin reports whether the command may run here: no later attempt was promised and, for a first attempt, the start
// deadline has not passed. Retries have prepared, so they need no deadline; on slow links they would all miss it.
func (o *op) mayBegin() bool {
	if o.reqID.Attempt == 0 && o.command.Late() {
		return false
	}
	return !o.reqID.IsSet() || o.b.c.replica.requestIDs.Admits(o.reqID)
}

// recordEffect records that this store holds the command's effect, unless the run was aborted.
func (o *op) recordEffect(access *engine.Access) {
	if !o.reqID.IsSet() || access.Refused() != nil {
		return
	}
	o.recordReply(access.Now())
	if o.command.Mode&Write == 0 {
		return
	}
	for key := range o.Keys {
		if edit := access.Edited(key); edit != nil {
			o.addUnshared(key, contextOf(edit.Base()), edit.Dot())
		}
	}
}

// recordReply keeps the reply of a command with a request id. That of a write goes into the dedup table too.
func (o *op) recordReply(now int64) {
	o.dedup.reply, o.dedup.ranAt = o.shortReply(), now
	if o.command.Mode&Write != 0 {
		o.b.c.replica.requestIDs.Record(o.reqID, o.dedup.reply, now)
	}
}

// forgetEffect undoes recordEffect for a run that was not committed. A retry would otherwise take it for done.
func (o *op) forgetEffect() {
	if o.reqID.IsSet() {
		o.b.c.replica.requestIDs.Forget(o.reqID)
	}
	o.dropUnshared()
}

func (o *op) shortReply() []byte {
	reply := o.command.Reply[o.replied:]
	switch {
	case len(reply) > maxRecordedReply:
		return nil
	case o.command.request == nil:
		return bytes.Clone(reply) // the client's buffer is reused before all replicas have responded
	}
	return reply
}

// addUnshared records that only this store holds the command's change of a key, which it has made on top of base.
func (o *op) addUnshared(key object.Key, base causal.Context, dot causal.Dot) {
	if o.dedup.unreplicated || (len(o.primaries) < 2 && o.future == nil) {
		return // such changes are never rolled back
	}
	effect := dedup.Effect{ID: o.reqID}
	if o.command.FirstKey == o.command.LastKey {
		effect.Reply = o.dedup.reply // one key of several is not the whole effect, and must not be mistaken for it
	}
	if o.dedup.unshared == nil {
		o.dedup.unshared = o.dedup.oneKey[:0]
	}
	if added := o.b.c.replica.unshared.Add(key, base, dot, effect); added {
		o.dedup.unshared = append(o.dedup.unshared, key)
	}
}

// dropUnshared undoes addUnshared.
func (o *op) dropUnshared() {
	for _, key := range o.dedup.unshared {
		o.b.c.replica.unshared.Drop(key, o.reqID)
	}
	o.dedup.unshared = nil
}

// trackInDoubt adds an in-doubt entry for the commands with request ids that are about to run. It returns nil if there
// are none.
func trackInDoubt(u *inDoubtSet, ops []op) *inDoubtEntry {
	var d *inDoubtEntry
	for i := range ops {
		o := &ops[i]
		if o.finished() || !o.reqID.IsSet() {
			continue
		}
		if d == nil {
			d = u.alloc()
			d.before = math.MaxInt64 // no start deadline, so never overdue by itself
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

// noteUnreplicated records the command's changes if this store alone may acknowledge them.
func (o *op) noteUnreplicated(access *engine.Access) {
	if o.choice.W != 1 || !o.writes || o.FallbackFor != nil || len(o.primaries) < 2 || access.Refused() != nil {
		return
	}
	for key := range o.Keys {
		edit := access.Edited(key)
		if edit == nil {
			continue
		}
		o.dedup.unreplicated = true
		err := o.b.c.replica.unreplicated.note(o.b.c.Store, o.Slot, unreplicatedChange{o.reqID, edit.Dot().Time})
		if err != nil {
			access.Refuse(err)
		}
	}
}

// noteEvents queues a run's keyspace events in slot order, and cancels those of an earlier run.
func (o *op) noteEvents(access *engine.Access) {
	order := o.b.c.Events
	if o.events != nil {
		order.Settle(o.events, false)
		o.events = nil
	}
	if len(o.command.Events) > 0 && order != nil && access.Refused() == nil {
		o.events = order.Add(o.Slot, o.command.Events)
	}
}

// unplan removes the batch's writes from drains: they have run, or never will.
func (b *batch) unplan() {
	if !b.planned {
		return
	}
	b.planned = false
	for i := range b.ops {
		b.c.drains.unplan(b.ops[i].command)
	}
}
