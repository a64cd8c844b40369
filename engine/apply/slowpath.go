package apply

import (
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

// slowRun is a task on the slow path. A function that copies megabytes or scans most of a large collection would delay
// the shard's other keys, so it is stopped and runs optimistically. A task that is known to be large starts there.
//
//  1. The shard records the function's keys. Tasks on those keys wait, as do later tasks of the same submission, if
//     they are in its slot or were submitted by DoInOrder.
//  2. A goroutine runs the function and prepares its changes, including new trees and changed pages.
//  3. The task returns to the shard, which commits it if its keys are unchanged. Otherwise it restarts; this can happen
//     because transactions and tasks that declare no keys do not wait.
//  4. The waiting tasks run next, in order.
type slowRun struct {
	task     *Task
	keys     []object.Key
	waiting  []*Task // owned by the shard
	attempts int

	runner *txn.Runner
	err    error // of the latest attempt
}

// maxSlowRuns limits concurrent slow runs. Each holds a long value in memory, and two copies of it.
const maxSlowRuns = 2

// maxSlowAttempts is how often a task is tried on the slow path before it runs in the shard.
const maxSlowAttempts = 3

// mayRunSlow reports whether a task may take the slow path.
func mayRunSlow(t *Task) bool {
	if t.FallbackFor != nil || (t.slow != nil && t.slow.attempts >= maxSlowAttempts) {
		return false
	}
	_, ok := t.Func.(txn.Keyed)
	return ok
}

// deferSlow schedules a task for the slow path, to start once the batch is committed.
func (sh *shard) deferSlow(t *Task) {
	b := t.slow
	if b == nil {
		b = &slowRun{task: t, runner: txn.NewRunner(sh.all.base)}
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
	if len(sh.slowRuns) == 0 || t.slow != nil {
		return false
	}
	for _, follows := range []func(*slowRun) bool{
		func(b *slowRun) bool {
			same := func(other *Task) bool {
				return other.submission == t.submission && (other.Slot == t.Slot || t.submission.inOrder)
			}
			return same(b.task) || slices.ContainsFunc(b.waiting, same)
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
	if t.Slot != b.task.Slot {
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
		b.task.deferred = false
		sh.all.slowCount.Add(1)
		sh.all.running.Go(func() { sh.runSlow(b) })
	}
	clear(sh.starting)
	sh.starting = sh.starting[:0]
}

// endSlowRun ends the task's slow run, if it has one, so that the tasks waiting for it resume after this batch.
func (sh *shard) endSlowRun(t *Task) {
	if t.slow != nil {
		sh.ending = append(sh.ending, t.slow)
		t.slow = nil
	}
}

// runSlow runs the task, and then submits it to the shard again.
func (sh *shard) runSlow(b *slowRun) {
	all := sh.all
	b.err = disk.ErrFailed // in case a storage failure ends the goroutine
	defer func() {
		sh.submit(b.task)
		all.slowCount.Add(-1)
		notify(all.returned)
	}()
	all.slowTokens <- struct{}{}
	defer func() { <-all.slowTokens }()
	opts := txn.Options{Now: all.base.Now().UnixMilli(), Scope: (*taskScope)(b.task), Optimistic: true}
	b.err = b.runner.Run(b.task.Func, opts)
}

// finishSlow commits a task that returns from the slow path. It reports false if the task must run again.
func (sh *shard) finishSlow(t *Task) bool {
	b := t.slow
	defer b.runner.End()
	if b.err == txn.ErrNeedsShard {
		b.attempts = maxSlowAttempts
		return false
	}
	if b.err == storage.ErrCleared || (b.err == nil && !b.runner.Valid()) {
		return false
	}
	sh.commitTask(t, b.runner, b.err)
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
		for batch := range slices.Chunk(tasks, maxBatch) {
			sh.runBatch(batch)
		}
	}
}
