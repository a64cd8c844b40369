package apply

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine/txn"
)

// A change of a long row copies and writes all of it, and the other keys of its shard would wait for that. So a body that meets or makes one
// is stopped, and begins again beside the applier. A task that is known to be large begins there.
//
//  1. The applier notes what the body's keys are. Tasks on them, and what their submitters want done in the slot behind them, wait.
//  2. A goroutine reads the objects, runs the body, and writes the pieces of the long rows that come of it. Nothing refers to these yet.
//  3. The task comes to the applier again. If its keys are as the body found them, what it has done becomes part of the batch. Else the body
//     begins again: tasks that do not name their keys wait for nobody.
//  4. Those that waited run next, in their order.
//
// Bodies that do not name their keys, or work on hints, run in the applier, and so do those on cells in rows unless they say that they may go far: see txn.Access.Far. A command
// on a list may have to walk over most of it, for a value, for an index that nobody has counted, or for all that it removes. Beside the applier it sees the object as of
// one moment. The applier takes into rows what the body has changed, if the object is the same still.

// besideAtOnce bounds the bodies that run beside the appliers at a time: each has a long value in memory, and two copies of it.
const besideAtOnce = 2

// besideRounds is how often a body begins beside the applier, before it runs in it.
const besideRounds = 3

// errWithin stops a body beside the applier that has to run in it.
var errWithin = errors.New("cells in rows, or hints")

// mayLeave reports whether a task may run beside the applier.
func mayLeave(t *Task) bool {
	if t.StandsFor != nil || t.beside != nil && t.beside.rounds >= besideRounds {
		return false
	}
	_, ok := t.Body.(txn.Keyed)
	return ok
}

// makesLong reports whether a body has made a long row.
func (sh *shard) makesLong(out *txn.Outcome) bool {
	if len(out.Hints) > 0 {
		return false
	}
	base := sh.all.base
	for i := range out.Edits {
		if base.IsLong(out.Edits[i].Result(base, sh.batch)) {
			return true
		}
	}
	return slices.ContainsFunc(out.Merged, func(m txn.Merged) bool { return base.IsLong(m.Object) })
}

// leave has a task that was stopped run beside the applier once the batch is committed.
func (sh *shard) leave(t *Task) {
	b := t.beside
	if b == nil {
		b = &detour{sh: sh, tasks: []*Task{t}}
		for key := range t.Body.(txn.Keyed).Keys {
			b.keys = append(b.keys, key)
		}
		t.beside = b
		sh.besides = append(sh.besides, b)
	}
	b.rounds++
	t.away = true
	sh.leaving = append(sh.leaving, b)
}

// waits reports whether a task has to wait for another that runs beside the applier, and has it do so.
func (sh *shard) waits(t *Task) bool {
	if t.beside != nil {
		return false
	}
	for _, follows := range []func(*detour) bool{
		func(b *detour) bool {
			same := func(other *Task) bool { return other.group == t.group && other.Slot == t.Slot }
			return same(b.tasks[0]) || slices.ContainsFunc(b.waiting, same)
		},
		func(b *detour) bool { return b.holds(t) },
	} {
		if i := slices.IndexFunc(sh.besides, follows); i >= 0 {
			t.away = true
			sh.besides[i].waiting = append(sh.besides[i].waiting, t)
			return true
		}
	}
	return false
}

// holds reports whether a task is on a key of this one, or is to run behind it.
func (b *detour) holds(t *Task) bool {
	if t.Slot != b.tasks[0].Slot {
		return false
	}
	body, ok := t.Body.(txn.Keyed)
	if !ok || t.Behind {
		return t.Behind
	}
	for key := range body.Keys {
		if slices.Contains(b.keys, key) {
			return true
		}
	}
	return false
}

// depart begins what is to run beside the applier. The batch is over: nobody else touches these tasks.
func (sh *shard) depart() {
	for _, b := range sh.leaving {
		b.join()
		b.tasks[0].away = false
		sh.all.besides.Add(1)
		sh.all.running.Go(b.begin)
	}
	clear(sh.leaving)
	sh.leaving = sh.leaving[:0]
}

// join has those tasks that wait run, too, as long as they are on no other keys.
func (b *detour) join() {
	joins := func(t *Task) bool {
		body, ok := t.Body.(txn.Keyed)
		if !ok || t.StandsFor != nil || t.Slot != b.tasks[0].Slot {
			return false
		}
		for key := range body.Keys {
			if !slices.Contains(b.keys, key) {
				return false
			}
		}
		return true
	}
	for len(b.waiting) > 0 && len(b.tasks) < maxBatch && joins(b.waiting[0]) {
		b.tasks = append(b.tasks, b.waiting[0])
		b.waiting = b.waiting[1:]
	}
}

// part has all but the first n tasks wait again.
func (b *detour) part(n int) {
	b.waiting = append(slices.Clone(b.tasks[n:]), b.waiting...)
	b.tasks = b.tasks[:n:n]
}

// ended follows a task that has run in the applier after all.
func (sh *shard) ended(t *Task) {
	if t.beside != nil {
		sh.returned = append(sh.returned, t.beside)
		t.beside = nil
	}
}

// back takes the results of a body that ran beside the applier into the batch. It reports false when that is to begin again.
func (sh *shard) back(t *Task) bool {
	b := t.beside
	if b.err == nil && sh.unchanged(b) {
		for i := range b.read {
			if r := &b.read[i]; !inRows(r.object) {
				sh.batch.Found(r.key, r.record, r.object)
			}
		}
		sh.takeBack(b)
		return true
	}
	for i := range b.made {
		sh.all.base.Drop(&b.made[i])
	}
	b.part(1)
	if b.err != nil && b.err != errWithin {
		sh.all.base.CountRefused(b.err)
		t.Err, t.Changes = b.err, nil
		sh.ended(t)
		return true
	}
	if b.err == errWithin {
		b.rounds = besideRounds
	}
	b.run, b.err, b.read, b.made, b.done = txn.Run{}, nil, nil, nil, nil
	return false
}

// takeBack makes what the bodies have done part of the batch, and those tasks that had joined the first.
func (sh *shard) takeBack(b *detour) {
	b.part(len(b.done))
	by := b.tasks[0].By
	if len(b.tasks) > 1 {
		by = 0
	}
	for i := range b.made {
		sh.batch.PutPrepared(&b.made[i], by)
	}
	for i, t := range b.tasks {
		done := &b.done[i]
		t.Err, t.Changes, t.away = done.err, t.room[:0], false
		for _, c := range done.changes {
			c.Await(sh.batch.Of(c.Key))
			t.Changes = append(t.Changes, c)
		}
		sh.writes.add(done.record)
		if sh.all.logs.Load() {
			sh.batch.Log(done.applied...)
		}
	}
	sh.joined = append(sh.joined, b.tasks[1:]...)
	b.tasks = b.tasks[:1]
	sh.ended(b.tasks[0])
}

// unchanged reports whether the keys are as the body has found them.
func (sh *shard) unchanged(b *detour) bool {
	for i := range b.made {
		if b.made[i].Void() {
			return false
		}
	}
	for i := range b.read {
		r := &b.read[i]
		if !sh.batch.IsStill(r.key, r.record) {
			return false
		}
		if inRows(r.object) { // the applier has rows of its own for it
			if _, err := sh.batch.Find(r.key); err != nil {
				return false
			}
		}
	}
	return true
}

// resume returns the tasks that waited for those that are back.
func (sh *shard) resume() (tasks []*Task) {
	for _, b := range sh.returned {
		sh.besides = slices.DeleteFunc(sh.besides, func(other *detour) bool { return other == b })
		tasks = append(tasks, b.waiting...)
	}
	for _, t := range tasks {
		t.away = false
	}
	clear(sh.returned)
	sh.returned = sh.returned[:0]
	return tasks
}

// runWaiting runs those tasks.
func (sh *shard) runWaiting() {
	for tasks := sh.resume(); len(tasks) > 0; tasks = sh.resume() {
		for rest := tasks; len(rest) > 0; {
			n := min(len(rest), maxBatch)
			sh.runBatch(rest[:n])
			rest = rest[n:]
		}
	}
}
