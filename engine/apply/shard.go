package apply

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/txn"
)

// shard is the single writer of a range of slots.
//
// It has no goroutine of its own. A goroutine that submits to an idle shard becomes its drainer and runs the queue
// until it is empty, including the tasks of others; a submitter to a busy shard only queues its tasks. A single writer
// thus pays for no handover, and concurrent writers share a group commit. After drainRounds, when a large task is
// queued, or while reads need the device, a new goroutine takes over, so that no submitter works for others for long.
type shard struct {
	all   *Shards
	index int

	mu        sync.Mutex // guards the seven fields below
	queue     []*Task
	spare     []*Task         // an empty queue for the next swap
	awaiting  []chan struct{} // see awaitBatch
	draining  bool
	acquiring []chan struct{} // commit groups that wait to acquire the shard
	heavy     bool            // a queued task is Large
	dead      bool            // the store failed while this shard was working; nothing more runs

	// The remaining fields belong to the drainer.
	runner   *txn.Runner
	inPlace  *txn.InPlace
	marks    []txn.Mark // see listKeys
	commit   txn.GroupCommit
	slowRuns []*slowRun // in progress, with the tasks that wait for them
	starting []*slowRun // those that start after the batch
	ending   []*slowRun // those that end with the batch
}

const (
	drainRounds = 8
	maxBatch    = 1024 // tasks in one group commit
	// maxHeld is the number of tasks that run despite a hold, while their input is still in the CPU cache.
	maxHeld = 192
	// prefetchTasks is the number of tasks whose keys are prefetched together, and minPrefetch the least that pays.
	prefetchTasks, minPrefetch = 32, 4
)

func newShard(all *Shards, index int) *shard {
	return &shard{all: all, index: index, runner: txn.NewRunner(all.base), inPlace: txn.NewInPlace(all.base)}
}

// submit queues tasks, and drains the queue unless the shard is busy or held.
func (sh *shard) submit(tasks ...*Task) {
	sh.mu.Lock()
	if sh.dead {
		sh.mu.Unlock()
		refuse(tasks, disk.ErrClosed)
		return
	}
	sh.queue = append(sh.queue, tasks...)
	for _, t := range tasks {
		sh.heavy = sh.heavy || t.Large
	}
	db := sh.all.base.DB
	waits := sh.all.Held() && (len(sh.queue) < maxHeld || db.SyncsEach() || db.HasCold())
	if sh.draining || waits {
		sh.mu.Unlock()
		return
	}
	sh.draining = true
	sh.mu.Unlock()
	sh.drain(drainRounds)
}

// release runs the tasks queued while the store was held, unless the shard already has a drainer.
func (sh *shard) release() {
	sh.mu.Lock()
	idle := len(sh.queue) == 0 || sh.draining || sh.dead
	if !idle {
		sh.draining = true
	}
	sh.mu.Unlock()
	switch {
	case idle:
	case len(sh.all.shards) > 1 && sh.all.base.DB.SyncsEach():
		go sh.drain(-1) // in turn, each shard would sync the log
	default:
		sh.drain(drainRounds)
	}
}

// drain runs queued tasks in batches until none are left. After the given number of rounds it continues on a new
// goroutine; a negative number means no limit.
func (sh *shard) drain(rounds int) {
	returned := false
	defer func() {
		if !returned {
			sh.die()
		}
	}()
	for first := true; ; first, rounds = false, rounds-1 {
		sh.mu.Lock()
		if (!first || sh.idle()) && sh.yield() {
			sh.mu.Unlock()
			returned = true
			return
		}
		if sh.idle() {
			sh.draining = false
			sh.mu.Unlock()
			returned = true
			return
		}
		if rounds == 0 || (rounds > 0 && (sh.heavy || sh.all.base.Committing.Held() || sh.all.base.DB.UsesDevice())) {
			sh.mu.Unlock()
			returned = true
			go sh.drain(-1)
			return
		}
		tasks, awaiting := sh.queue, sh.awaiting
		sh.queue, sh.spare = sh.spare[:0], nil
		sh.awaiting, sh.heavy = nil, false
		sh.mu.Unlock()

		for batch := range slices.Chunk(tasks, maxBatch) {
			sh.runBatch(batch)
			sh.runWaiting()
		}
		for _, done := range awaiting {
			close(done)
		}
		clear(tasks)
		sh.mu.Lock()
		sh.spare = tasks[:0]
		sh.mu.Unlock()
	}
}

// runBatch runs tasks in order, flushes the log once, and then notifies their submitters.
func (sh *shard) runBatch(tasks []*Task) {
	unfinished := tasks
	defer func() {
		for _, t := range unfinished {
			if !t.deferred {
				refuse([]*Task{t}, disk.ErrFailed) // the commit is in doubt
			}
		}
	}()
	now := sh.all.base.Now().UnixMilli()
	marks := sh.listKeys(tasks)
	for part := range slices.Chunk(tasks, prefetchTasks) {
		if dry := sh.runner.DryRuns(); dry != nil {
			for _, t := range part {
				if !t.Large && t.slow == nil {
					dry.AddFunc(t.Func)
				}
			}
			dry.Run()
		}
		sh.runner.Prefetch().Warm(sh.all.base.DB, marks[0], marks[1])
		marks = marks[1:]
		sh.runTasks(part, now)
	}
	sh.runner.Prefetch().Clear()
	if err := sh.commit.Flush(sh.all.base); err == nil {
		for _, t := range tasks {
			unfinished = unfinished[1:]
			if !t.deferred {
				t.finish()
			}
		}
	} else {
		unfinished = slices.DeleteFunc(slices.Clone(tasks), func(t *Task) bool { return t.deferred })
	}
	sh.startSlowRuns()
}

// die marks the shard dead and fails its queue. It is called when a storage failure ends the drainer's goroutine.
func (sh *shard) die() {
	sh.mu.Lock()
	sh.dead = true
	for sh.yield() {
	}
	tasks, awaiting := sh.queue, sh.awaiting
	sh.queue, sh.awaiting = nil, nil
	sh.mu.Unlock()
	refuse(tasks, disk.ErrClosed)
	for _, b := range sh.slowRuns {
		refuse(b.waiting, disk.ErrClosed)
	}
	for _, b := range sh.starting {
		refuse([]*Task{b.task}, disk.ErrClosed)
	}
	for _, done := range awaiting {
		close(done)
	}
}

// runTasks runs tasks whose keys were prefetched together. Consecutive ones on simple keys share a latch.
func (sh *shard) runTasks(tasks []*Task, now int64) {
	allowed, latched := sh.inPlace.BeginTasks(now), false
	for _, t := range tasks {
		if queued := sh.waitForSlowRun(t); queued {
			continue
		}
		if fn := t.simpleFunc(); allowed && fn != nil {
			latched = true
			if done := sh.runSimple(t, fn); done {
				continue
			}
		}
		if latched {
			sh.inPlace.Unlatch()
			latched = false
		}
		sh.runTask(t, now)
	}
	sh.inPlace.End()
}

// runSimple runs and commits a task if its key is simple. In either case the latch is kept.
func (sh *shard) runSimple(t *Task, fn txn.SimpleFunc) bool {
	t.resetChanges()
	t.Err = nil
	key := sh.runner.Prefetch().Seek(t.firstKey)
	part := (*taskScope)(t).PartOf(key.Key)
	return sh.inPlace.RunSimpleTask(key, fn, &part, &sh.commit)
}

// runTask runs and commits a task, or moves it to the slow path.
func (sh *shard) runTask(t *Task, now int64) {
	if t.slow != nil {
		if finished := sh.finishSlow(t); finished {
			return
		}
	}
	mayRestart := mayRunSlow(t) && !sh.crowded()
	if mayRestart && t.Large {
		sh.deferSlow(t)
		return
	}
	err := sh.runner.Run(t.Func, t.options(now, mayRestart))
	if err == txn.ErrRestart {
		sh.deferSlow(t)
	} else {
		sh.commitTask(t, sh.runner, err)
	}
	sh.runner.End()
}

// commitTask is Task.commit in this shard.
func (sh *shard) commitTask(t *Task, r *txn.Runner, err error) {
	t.commit(r, &sh.commit, err)
	sh.endSlowRun(t)
}

// listKeys lists the keys of tasks for prefetching, and reads those that are on disk only. It returns the bounds of
// each run of prefetchTasks.
func (sh *shard) listKeys(tasks []*Task) []txn.Mark {
	p := sh.runner.Prefetch()
	sh.marks = append(sh.marks[:0], p.End())
	for part := range slices.Chunk(tasks, prefetchTasks) {
		for _, t := range part {
			t.firstKey = p.Len()
			p.AddFunc(t.Func)
			t.oneKey = p.Len() == t.firstKey+1
		}
		sh.marks = append(sh.marks, p.End())
	}
	p.ReadCold(sh.all.base.DB)
	return sh.marks
}
