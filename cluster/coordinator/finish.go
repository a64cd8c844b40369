package coordinator

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// finish tells the submitter that every command has its reply or error.
func (b *batch) finish() {
	mutant.Reach(mutant.BeforeAcknowledgement, uint64(b.c.Store.Node()))
	b.sure()
	b.tellEvents()
	if b.counted {
		b.counted = false
		b.c.Underway.End(b.phase)
	}
	if b.state.CompareAndSwap(batchExecuting, batchFinished) {
		return // Execute has not returned yet and will say so itself
	}
	if b.done != nil {
		b.done()
		mutant.Reach(mutant.AfterAcknowledgement, uint64(b.c.Store.Node()))
	}
	b.unref()
}

// sure ends the doubt on the keys of a batch whose commands have their outcomes, unless something is to be taken back.
func (b *batch) sure() {
	if !b.writes {
		return
	}
	b.mu.Lock()
	d := b.doubt
	for i := range b.ops {
		if b.ops[i].once.void {
			d = nil
		}
	}
	if d != nil {
		b.doubt = nil
	}
	b.mu.Unlock()
	if d != nil {
		b.c.replica.unsure.end(d)
	}
}

// tellEvents tells what commands did that are about to be answered. A command that too few replicas have confirmed has
// changed its keys here.
func (b *batch) tellEvents() {
	for i := range b.ops {
		if o := &b.ops[i]; o.noted != nil {
			err := o.command.Err
			b.c.Events.Settle(o.noted, err == nil || errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrIndeterminate))
			o.noted = nil
		}
	}
}

// finishReads finishes a batch that has only read. Where it has seen what is taken back it runs anew. It waits for half
// a timeout at most: a node that is cut off must go on.
func (b *batch) finishReads() {
	all, commands := b.unsharedReads()
	if len(all) == 0 || mutant.ReadsUnshared {
		b.finish()
		return
	}
	c := b.c
	var first sync.Once
	goOn := func(kept bool) {
		first.Do(func() {
			c.running.goOn(commands, b.finish, func() {
				finished := kept
				if !kept {
					finished = b.runAnew(commands)
				}
				callIfFinished(finished, b.finish)
			})
		})
	}
	timer := time.AfterFunc(b.settings.Timeout/2, func() { goOn(true) })
	c.replica.whenShared(all, func(kept bool) {
		timer.Stop()
		goOn(kept)
	})
}

// unsharedReads are the keys with unshared changes that the batch has read. Where there are some, commands are all that
// have a reply.
func (b *batch) unsharedReads() (all []shown, commands []*Command) {
	if b.step != nil || !b.c.replica.unshared.Any() {
		return nil, nil
	}
	for i := range b.ops {
		for key := range b.ops[i].Keys {
			if !b.ops[i].failed() && b.c.replica.unshared.Has(key) {
				all = append(all, shown{key: key})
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

// runAnew takes back the replies of the batch, and executes its commands as another. It reports whether they are done.
func (b *batch) runAnew(commands []*Command) bool {
	for i := range b.ops {
		b.ops[i].dropReply()
	}
	return b.c.Execute(commands, b.finish)
}

// settled notes that nothing of the batch is under way any more: all have answered, or never will.
func (b *batch) settled() {
	b.entrusted.release(b)
	b.takeBack()
	b.repair()
	for i := range b.ops {
		if o := &b.ops[i]; o.writes {
			o.writes = false
			b.c.writing[o.Slot].Add(-1)
		}
	}
}

// takeBack sees to the marked commands whose changes no other store has taken. Nothing of the batch is under way any
// more.
//
// Where another attempt takes effect the changes are taken back: the store gives up what it knows of their keys, for
// what the other replicas hold. Whatever was acknowledged is there. Where no store has answered, as when this process
// stood still for long, they are asked first.
func (b *batch) takeBack() {
	d := b.doubt
	b.doubt = nil
	var open []regret
	var unshared map[dedup.Mark][]object.Key
	for i := range b.ops {
		o := &b.ops[i]
		if !o.mark.Marked() || o.once.held || o.once.lone || !o.once.void && !o.failed() || len(o.Changes) == 0 {
			o.unrun()
			// with W=1 the client may have been told that it is done, and no other attempt need have taken effect
			continue
		}
		if unshared == nil {
			unshared = map[dedup.Mark][]object.Key{}
		}
		unshared[o.mark] = slices.Clone(o.once.unshared)
		for j := range o.Changes {
			open = append(open, regret{key: o.Changes[j].Key, mark: o.mark, replicas: o.owners(), void: o.once.void})
		}
	}
	if len(open) == 0 {
		if d != nil {
			b.c.replica.unsure.end(d)
		}
		return
	}
	if d == nil {
		keys := make([]object.Key, len(open))
		for i := range open {
			keys[i] = open[i].key
		}
		d = b.c.replica.unsure.hold(keys)
	}
	c := b.c
	c.running.start(func() {
		for i := range open {
			c.replica.settleOpen(&open[i])
		}
		c.replica.settleUnshared(unshared)
		c.replica.unsure.end(d)
	})
}

// repair sends what replicas lack to them. Nobody waits for it.
//
// What is sent has no marks. A replica that has promised to take no such attempt would get the effect of a marked
// command with it. So keys of these wait until the batch is settled.
func (b *batch) repair() {
	lags := b.lags
	b.lags = b.lags[:0]
	for _, l := range lags {
		if b.c.replica.unsure.concerns(l.key) && !mutant.RepairsUnsettled {
			b.lags = append(b.lags, l)
			continue
		}
		own, err := b.c.Store.Peek(l.key)
		if err != nil || own == nil || l.seen.CoversAll(own.Context) {
			continue
		}
		if own.Outline != nil || own.Cut > 0 || own.Size() > largeObject {
			b.c.refill(place{l.peer, l.key})
			continue
		}
		b.c.Stats.ReadRepairs.Add(1)
		var repair message
		repair.object(l.key, object.Append(nil, own))
		b.c.outbox.post(l.peer, KindReplicate, l.ring, &repair, 1, nobody{1})
	}
}
