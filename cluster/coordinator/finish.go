package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// finish ends a batch in which every command has its reply or error.
func (b *batch) finish() {
	mutant.Reach(mutant.BeforeAcknowledgement, uint64(b.c.Store.Node()))
	b.clearInDoubt()
	b.publishEvents()
	if b.counted {
		if b.c.Journal.On() {
			b.journal()
		}
		b.counted = false
		b.c.InFlight.End(b.phase)
	}
	if b.gated && b.writes {
		b.leaveGate()
	}
	if reads := b.readsToOrder(); len(reads) > 0 {
		b.orderReads(reads) // only now, because it may wait at the gate
		return
	}
	b.notify()
}

// notify hands the commands back to the submitter.
func (b *batch) notify() {
	if b.state.CompareAndSwap(batchExecuting, batchFinished) {
		return // Execute has not returned yet, and will return true
	}
	if b.done != nil {
		b.done()
		mutant.Reach(mutant.AfterAcknowledgement, uint64(b.c.Store.Node()))
	}
	b.unref()
}

// clearInDoubt removes the in-doubt entry of a finished batch, unless something must be rolled back.
func (b *batch) clearInDoubt() {
	if !b.writes {
		return
	}
	b.mu.Lock()
	d := b.inDoubt
	for i := range b.ops {
		if b.ops[i].dedup.superseded {
			d = nil
		}
	}
	if d != nil {
		b.inDoubt = nil
	}
	b.mu.Unlock()
	if d != nil {
		b.c.replica.inDoubt.end(d)
	}
}

// publishEvents releases the keyspace events of commands that are about to be answered. A command that missed its write
// quorum has still changed its keys locally, so its events are published.
func (b *batch) publishEvents() {
	for i := range b.ops {
		if o := &b.ops[i]; o.events != nil {
			err := o.command.Err
			b.c.Events.Settle(o.events, err == nil || errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrIndeterminate))
			o.events = nil
		}
	}
}

// finishReads finishes a read-only batch. If it has read unshared changes, it waits until another store holds them, and
// runs again if they are rolled back. It waits for at most half a timeout: a partitioned node must stay available.
func (b *batch) finishReads() {
	all, commands := b.unsharedReads()
	if len(all) == 0 || mutant.ReadsUnreplicated {
		b.finish()
		return
	}
	c := b.c
	c.replica.awaitShared(all, b.settings.Timeout/2, func(kept bool) {
		c.running.resume(commands, b.finish, func() { callIfFinished(kept || b.rerun(commands), b.finish) })
	})
}

// unsharedReads returns the keys with unshared changes that the batch has read and, if there are any, all commands that
// have a reply.
func (b *batch) unsharedReads() (all []exposed, commands []*Command) {
	if b.txn != nil || !b.c.replica.unshared.Any() {
		return nil, nil
	}
	for i := range b.ops {
		for key := range b.ops[i].Keys {
			if !b.ops[i].failed() && b.c.replica.unshared.Has(key) {
				all = append(all, exposed{key: key})
			}
		}
	}
	for i := 0; len(all) > 0 && i < len(b.ops); i++ {
		if !b.ops[i].failed() {
			commands = append(commands, b.ops[i].command)
		}
	}
	return all, commands
}

// rerun discards the batch's replies and executes its commands in a new batch. It reports whether they are done.
func (b *batch) rerun(commands []*Command) bool {
	if b.refreshes {
		b.c.Refresh(commands, b.finish)
		return false
	}
	for i := range b.ops {
		b.ops[i].dropReply()
	}
	return b.c.Execute(commands, b.finish)
}

// settled is called when no request of the batch is in flight any more.
func (b *batch) settled() {
	b.logEntry.release(b)
	b.releaseHints()
	b.resolveUnshared()
	b.repair()
	for i := range b.ops {
		if o := &b.ops[i]; o.writes {
			o.writes = false
			b.c.writing[o.Slot].Add(-1)
		}
	}
}

// resolveUnshared handles the commands with request ids whose changes no other store has accepted. It runs when no
// request of the batch is in flight.
//
// If another attempt has won, the changes are rolled back: the store replaces its copy of the keys with that of the
// other replicas, which contains every acknowledged write. If no store has responded, as after a long pause of this
// process, the replicas are asked first.
func (b *batch) resolveUnshared() {
	d := b.inDoubt
	b.inDoubt = nil
	var open []rollback
	var unshared map[dedup.RequestID][]object.Key
	for i := range b.ops {
		o := &b.ops[i]
		if !o.reqID.IsSet() || o.dedup.held || o.dedup.unreplicated ||
			(!o.dedup.superseded && !o.failed()) || len(o.Changes) == 0 {
			o.dropUnshared()
			// With W=1 the client may already have its reply, and no other attempt need have taken effect.
			continue
		}
		if unshared == nil {
			unshared = map[dedup.RequestID][]object.Key{}
		}
		unshared[o.reqID] = slices.Clone(o.dedup.unshared)
		for j := range o.Changes {
			open = append(open,
				rollback{key: o.Changes[j].Key, reqID: o.reqID, replicas: o.owners(), superseded: o.dedup.superseded})
		}
	}
	if len(open) == 0 {
		if d != nil {
			b.c.replica.inDoubt.end(d)
		}
		return
	}
	if d == nil {
		keys := make([]object.Key, len(open))
		for i := range open {
			keys[i] = open[i].key
		}
		d = b.c.replica.inDoubt.block(keys)
	}
	c := b.c
	c.running.start(func() {
		for i := range open {
			c.replica.resolve(&open[i])
		}
		if slices.ContainsFunc(open, func(r rollback) bool { return r.superseded }) {
			_ = c.Store.Sync() // an error stops the node
		}
		c.replica.settleUnshared(unshared)
		c.replica.inDoubt.end(d)
	})
}

// repair sends read repairs to stale replicas, without waiting for responses.
//
// A repair carries no request ids, so it could give a replica the effect of an attempt that it has promised to reject.
// Keys with unsettled commands are therefore deferred until the batch has settled.
func (b *batch) repair() {
	stale := b.stale
	b.stale = b.stale[:0]
	for _, l := range stale {
		if b.c.replica.inDoubt.contains(l.key) && !mutant.RepairsInDoubt {
			b.stale = append(b.stale, l)
			continue
		}
		own, err := b.c.Store.Peek(l.key)
		if err != nil || own == nil || l.seen.CoversAll(own.Context) {
			continue
		}
		if own.HasTree() || own.Size() > largeObject {
			b.c.repairLarge(peerKey{l.peer, l.key})
			continue
		}
		b.c.Stats.ReadRepairs.Add(1)
		var repair message
		repair.object(l.key, object.Append(nil, own))
		b.c.outbox.post(l.peer, KindReplicate, l.ring, &repair, 1, discardReply{1})
	}
}
