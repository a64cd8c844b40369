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
const maxSlowRuns = 2

// maxSlowAttempts is how often a task is tried on the slow path before it runs in the shard.
const maxSlowAttempts = 3

// errNeedsShard stops a txn function that runs outside its shard and needs to run in it.
var errNeedsShard = errors.New("cells in rows and hints need the shard")

// mayRunSlow reports whether a task may take the slow path.
func mayRunSlow(t *Task) bool {
	if t.FallbackFor != nil || (t.slow != nil && t.slow.attempts >= maxSlowAttempts) {
		return false
	}
	_, ok := t.Func.(txn.Keyed)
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
func (sh *shard) deferSlow(t *Task) {
	b := t.slow
	if b == nil {
		b = &slowRun{sh: sh, tasks: []*Task{t}}
		for key := range t.Func.(txn.Keyed).Keys {
			b.keys = append(b.keys, key)
		}
		t.slow = b
		sh.slowRuns = append(sh.slowRuns, b)
	}
	b.attempts++
	t.deferred = true
	sh.starting = append(sh.starting, b)
}

// waitForSlowRun queues a task after a slow run that it must follow, and reports whether there is one.
func (sh *shard) waitForSlowRun(t *Task) bool {
	if t.slow != nil {
		return false
	}
	for _, follows := range []func(*slowRun) bool{
		func(b *slowRun) bool {
			same := func(other *Task) bool { return other.submission == t.submission && other.Slot == t.Slot }
			return same(b.tasks[0]) || slices.ContainsFunc(b.waiting, same)
		},
		func(b *slowRun) bool { return b.blocks(t) },
	} {
		if i := slices.IndexFunc(sh.slowRuns, follows); i >= 0 {
			t.deferred = true
			sh.slowRuns[i].waiting = append(sh.slowRuns[i].waiting, t)
			return true
		}
	}
	return false
}

// blocks reports whether t uses one of the run's keys, or is a barrier in its slot.
func (b *slowRun) blocks(t *Task) bool {
	if t.Slot != b.tasks[0].Slot {
		return false
	}
	fn, ok := t.Func.(txn.Keyed)
	if !ok || t.Barrier {
		return t.Barrier
	}
	for key := range fn.Keys {
		if slices.Contains(b.keys, key) {
			return true
		}
	}
	return false
}

// startSlowRuns starts the scheduled slow runs. The batch has ended, so nothing else touches their tasks.
func (sh *shard) startSlowRuns() {
	for _, b := range sh.starting {
		b.absorbWaiting()
		b.tasks[0].deferred = false
		sh.all.slowCount.Add(1)
		sh.all.running.Go(b.execute)
	}
	clear(sh.starting)
	sh.starting = sh.starting[:0]
}

// absorbWaiting adds waiting tasks to the run, up to the first that uses other keys.
func (b *slowRun) absorbWaiting() {
	joins := func(t *Task) bool {
		fn, ok := t.Func.(txn.Keyed)
		if !ok || t.FallbackFor != nil || t.Slot != b.tasks[0].Slot {
			return false
		}
		for key := range fn.Keys {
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
func (b *slowRun) requeueFrom(n int) {
	b.waiting = append(slices.Clone(b.tasks[n:]), b.waiting...)
	b.tasks = b.tasks[:n:n]
}

// endSlowRun ends the task's slow run, if it has one, so that the tasks waiting for it resume after this batch.
func (sh *shard) endSlowRun(t *Task) {
	if t.slow != nil {
		sh.ending = append(sh.ending, t.slow)
		t.slow = nil
	}
}

// finishSlow handles a task that returns from the slow path, adding its result to the batch if that is still valid. It
// reports false if the task must run again.
func (sh *shard) finishSlow(t *Task) bool {
	b := t.slow
	if b.err == nil && sh.unchanged(b) {
		for i := range b.read {
			if r := &b.read[i]; !inRows(r.object) {
				sh.batch.SetLoaded(r.key, r.record, r.object)
			}
		}
		sh.acceptSlow(b)
		return true
	}
	for i := range b.made {
		sh.all.base.Drop(&b.made[i])
	}
	b.requeueFrom(1)
	if b.err != nil && b.err != errNeedsShard {
		sh.all.base.CountRefused(b.err)
		t.Err, t.Changes = b.err, nil
		sh.endSlowRun(t)
		return true
	}
	if b.err == errNeedsShard {
		b.attempts = maxSlowAttempts
	}
	b.runner, b.err, b.read, b.made, b.done = txn.Runner{}, nil, nil, nil, nil
	return false
}

// acceptSlow adds the results of a slow run to the batch, along with the tasks that the run absorbed.
func (sh *shard) acceptSlow(b *slowRun) {
	b.requeueFrom(len(b.done))
	by := b.tasks[0].Origin
	if len(b.tasks) > 1 {
		by = 0
	}
	for i := range b.made {
		sh.batch.PutPrepared(&b.made[i], by)
	}
	for i, t := range b.tasks {
		done := &b.done[i]
		t.Err, t.Changes, t.deferred = done.err, t.oneChange[:0], false
		for _, c := range done.changes {
			c.Bind(sh.batch.Of(c.Key))
			t.Changes = append(t.Changes, c)
		}
		sh.writes.add(done.record)
		if sh.all.keepsBacklog.Load() {
			sh.batch.Log(done.applied...)
		}
	}
	sh.absorbed = append(sh.absorbed, b.tasks[1:]...)
	b.tasks = b.tasks[:1]
	sh.endSlowRun(b.tasks[0])
}

// unchanged reports whether the keys still are as the slow run read them.
func (sh *shard) unchanged(b *slowRun) bool {
	for i := range b.made {
		if b.made[i].Void() {
			return false
		}
	}
	for i := range b.read {
		r := &b.read[i]
		if !sh.batch.Unchanged(r.key, r.record) {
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
	for _, b := range sh.ending {
		sh.slowRuns = slices.DeleteFunc(sh.slowRuns, func(other *slowRun) bool { return other == b })
		tasks = append(tasks, b.waiting...)
	}
	for _, t := range tasks {
		t.deferred = false
	}
	clear(sh.ending)
	sh.ending = sh.ending[:0]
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
