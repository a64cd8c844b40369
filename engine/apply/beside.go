package apply

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine/txn"
)

// The slow path. Changing a long row copies and writes all of it, which would delay the shard's other keys. A txn
// function that reads or produces such a row is therefore stopped, and restarted outside the shard. A task that is
// known to be large starts there.
//
//  1. The shard records the function's keys. Tasks on those keys wait, as do later tasks of the same submission and
//     slot.
//  2. A goroutine reads the objects, runs the function and writes the pieces of the resulting long rows. Nothing
//     references these yet.
//  3. The task returns to the shard. If its keys are unchanged, its result joins the batch. Otherwise it restarts; this
//     can happen because tasks that declare no keys do not wait.
//  4. The waiting tasks run next, in order.
//
// Functions that declare no keys or work on hints always run in the shard. So do those on cells in rows, unless they
// call txn.Access.AllowLongScan: a list command may scan most of the list to find a value, reach an index without a
// rank index, or remove many elements. On the slow path such a function reads a snapshot of the object, and the shard
// writes its changes to rows if the object is unchanged.

// maxSlowRuns limits concurrent slow runs. Each holds a long value in memory, and two copies of it.
const besideAtOnce = 2

// maxSlowAttempts is how often a task is tried on the slow path before it runs in the shard.
const besideRounds = 3

// errNeedsShard stops a txn function that runs outside its shard and needs to run in it.
var errWithin = errors.New("cells in rows and hints need the shard")

// mayRunSlow reports whether a task may take the slow path.
func mayLeave(t *Task) bool {
	if t.StandsFor != nil || t.beside != nil && t.beside.rounds >= besideRounds {
		return false
	}
	_, ok := t.Body.(txn.Keyed)
	return ok
}

// makesLong reports whether an outcome includes a long row.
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

// deferSlow schedules a task for the slow path, to start once the batch is committed.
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

// waitForSlowRun queues a task after a slow run that it must follow, and reports whether there is one.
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

// blocks reports whether t uses one of the run's keys, or is a barrier in its slot.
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

// startSlowRuns starts the scheduled slow runs. The batch has ended, so nothing else touches their tasks.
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

// absorbWaiting adds waiting tasks to the run, up to the first that uses other keys.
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

// requeueFrom moves all but the first n tasks back to the wait queue.
func (b *detour) part(n int) {
	b.waiting = append(slices.Clone(b.tasks[n:]), b.waiting...)
	b.tasks = b.tasks[:n:n]
}

// endSlowRun ends the task's slow run, if it has one, so that the tasks waiting for it resume after this batch.
func (sh *shard) ended(t *Task) {
	if t.beside != nil {
		sh.returned = append(sh.returned, t.beside)
		t.beside = nil
	}
}

// finishSlow handles a task that returns from the slow path, adding its result to the batch if that is still valid. It
// reports false if the task must run again.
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

// acceptSlow adds the results of a slow run to the batch, along with the tasks that the run absorbed.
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

// unchanged reports whether the keys still are as the slow run read them.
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
		if inRows(r.object) { // the batch needs its own Rows for the key
			if _, err := sh.batch.Find(r.key); err != nil {
				return false
			}
		}
	}
	return true
}

// resume returns the tasks that waited for slow runs which have ended.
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

// runWaiting runs the tasks that resume returns.
func (sh *shard) runWaiting() {
	for tasks := sh.resume(); len(tasks) > 0; tasks = sh.resume() {
		for rest := tasks; len(rest) > 0; {
			n := min(len(rest), maxBatch)
			sh.runBatch(rest[:n])
			rest = rest[n:]
		}
	}
}
