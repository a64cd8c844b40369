package apply

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/backlog"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// shard is the single writer of a range of slots.
//
// It has no goroutine of its own. A goroutine that submits to an idle shard becomes its drainer and runs the queue
// until it is empty, including the tasks of others; a submitter to a busy shard only queues its tasks. A single writer
// thus pays for no handover, and concurrent writers share a group commit. After drainRounds, or when a large task is
// queued, a new goroutine takes over, so that no submitter works for others for long.
type shard struct {
	all *Shards

	mu        sync.Mutex // guards the seven fields below
	queue     []*Task
	spare     []*Task // an empty queue for the next swap
	controls  []func()
	draining  bool
	acquiring []chan struct{} // commit groups that wait to acquire the shard
	heavy     bool            // a queued task is Large
	dead      bool            // the store failed while this shard was working; nothing more runs

	batch *batch.Batch // uncommitted changes; readers use a part of it

	// The remaining fields belong to the drainer.
	runner      txn.Runner
	writes      writes                // change log records of the batch
	prefetchKey func(object.Key) bool // calls batch.Prefetch; allocated once
	slowRuns    []*slowRun            // slow runs in progress, with the tasks that wait for them
	starting    []*slowRun            // slow runs that start when the batch is committed
	ending      []*slowRun            // slow runs that end with the batch
	absorbed    []*Task               // tasks of the ending runs, except the first of each
}

const (
	drainRounds = 8
	maxBatch    = 1024 // tasks in one batch
	// targetBatch is about the number of tasks whose keys and objects stay in the CPU cache from lookup to commit.
	targetBatch = 96
)

// batchSize returns how many queued tasks form the next batch. Tasks submitted together stay together. If every batch
// is synced, it takes as many as possible.
func batchSize(tasks []*Task, synced bool) int {
	limit := min(len(tasks), maxBatch)
	if synced {
		return limit
	}
	n := min(limit, targetBatch)
	for n < limit && tasks[n].submission == tasks[n-1].submission {
		n++
	}
	return n
}

func newShard(all *Shards, b *batch.Batch) *shard {
	sh := &shard{all: all, batch: b}
	sh.prefetchKey = func(key object.Key) bool {
		b.Prefetch(key)
		return true
	}
	b.Fail = sh.runner.Fail
	b.Ranks.Control, b.Wake = sh.control, sh.wake
	return sh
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
	if sh.draining || sh.all.held.Load() > 0 {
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
	if !idle {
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
	for ; ; rounds-- {
		sh.mu.Lock()
		if sh.yield() {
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
		if rounds == 0 || (rounds > 0 && sh.heavy) {
			sh.mu.Unlock()
			returned = true
			go sh.drain(-1)
			return
		}
		tasks, controls := sh.queue, sh.controls
		sh.queue, sh.spare = sh.spare[:0], nil
		sh.controls, sh.heavy = nil, false
		sh.mu.Unlock()

		sh.batch.TakeOffers()
		for rest := tasks; len(rest) > 0; {
			n := batchSize(rest, sh.all.base.Disk.SyncsEach())
			sh.runBatch(rest[:n])
			sh.runWaiting()
			rest = rest[n:]
		}
		for _, f := range controls {
			f()
		}
		clear(tasks)
		sh.mu.Lock()
		sh.spare = tasks[:0]
		sh.mu.Unlock()
	}
}

// runBatch runs tasks in order, commits their changes atomically, and only then makes them visible.
func (sh *shard) runBatch(tasks []*Task) {
	unfinished := tasks
	defer func() {
		sh.batch.CloseRows()
		for _, t := range unfinished {
			if !t.deferred {
				refuse([]*Task{t}, disk.ErrFailed) // the commit is in doubt
			}
		}
	}()
	now := sh.all.base.Now().UnixMilli()
	if len(tasks) >= txn.MinPrefetch {
		sh.prefetch(tasks)
	}
	for _, t := range tasks {
		if len(sh.slowRuns) > 0 {
			if queued := sh.waitForSlowRun(t); queued {
				continue
			}
		}
		sh.runTask(t, now)
	}
	if len(sh.absorbed) > 0 {
		tasks = slices.Concat(tasks, sh.absorbed)
		unfinished = tasks
		clear(sh.absorbed)
		sh.absorbed = sh.absorbed[:0]
	}
	err := sh.commit(tasks)
	sh.all.logCommit(&sh.writes, err, sh)
	if err != nil {
		sh.all.base.Disk.Fail(fmt.Errorf("write: %w", err))
	}
	for _, t := range tasks {
		if t.deferred {
			continue
		}
		if err != nil && t.Err == nil {
			t.Err, t.Changes = disk.ErrFailed, nil
		}
		for i := range t.Changes {
			t.Changes[i].Resolve()
		}
	}
	sh.batch.Reset()
	sh.batch.CloseRows()
	sh.batch.Notify()
	for _, t := range tasks {
		unfinished = unfinished[1:]
		if !t.deferred {
			t.finish()
		}
	}
	sh.startSlowRuns()
}

// commit commits the batch. Readers see all changes of a task at once.
func (sh *shard) commit(tasks []*Task) error {
	commits := &sh.all.base.Underway
	defer commits.Open(commits.Close(func(yield func(object.Key) bool) {
		for _, t := range tasks {
			if !t.deferred && len(t.Changes) > 1 && !t.changed(yield) {
				return
			}
		}
	}))
	return sh.batch.Commit()
}

// die marks the shard dead and fails its queue. It is called when a storage failure ends the drainer's goroutine.
func (sh *shard) die() {
	sh.mu.Lock()
	sh.dead = true
	for sh.yield() {
	}
	tasks, controls := sh.queue, sh.controls
	sh.queue, sh.controls = nil, nil
	sh.mu.Unlock()
	refuse(tasks, disk.ErrClosed)
	for _, b := range sh.slowRuns {
		refuse(b.waiting, disk.ErrClosed)
	}
	for _, b := range sh.starting {
		refuse(b.tasks[:1], disk.ErrClosed)
	}
	for _, f := range controls {
		f()
	}
}

func (sh *shard) runTask(t *Task, now int64) {
	if t.slow != nil {
		if finished := sh.finishSlow(t); finished {
			return
		}
	}
	canRunSlow := mayRunSlow(t)
	if canRunSlow && t.Large && t.slow == nil {
		sh.deferSlow(t)
		return
	}
	base := sh.all.base
	if t.FallbackFor != nil {
		sh.runner.Begin(base, (*hintSource)(sh), txn.Options{Now: now, Fallback: true})
	} else {
		sh.runner.Begin(base, (*shardSource)(sh), txn.Options{Now: now, Batch: sh.batch, MayForget: true})
	}
	sh.batch.Begin(canRunSlow)
	record, err := sh.runner.DoLogged(t.Func, &sh.all.changeLog)
	t.Err = err
	sh.batch.Begin(false)
	refused, out := sh.runner.Refused(), sh.runner.Outcome()
	if canRunSlow && (refused == batch.ErrSlowPath || (t.Err == nil && refused == nil && sh.makesLong(out))) {
		sh.deferSlow(t)
		return
	}
	sh.endSlowRun(t)
	if t.Err == nil {
		before := func(key object.Key) *object.Object { return sh.batch.Of(key).Object }
		t.Err = cmp.Or(refused, base.CheckSpace(out, before))
	} else {
		sh.all.base.Logger.Error("a task failed", "error", t.Err)
	}
	if t.Err != nil {
		base.CountRefused(t.Err)
		return
	}
	sh.runner.ForgetRemoved(t.Origin)
	sh.addOutcome(t, out)
	sh.writes.add(record)
}

// addOutcome adds the outcome of a task to the batch.
func (sh *shard) addOutcome(t *Task, out *txn.Outcome) {
	t.Changes = t.oneChange[:0]
	if n := len(out.Edits) + len(out.Merged); n > len(t.oneChange) {
		t.Changes = slices.Grow(t.ChangeBuf[:0], n)
	}
	if len(out.Hints) > 0 || t.FallbackFor != nil {
		sh.addHints(t, out)
		if t.FallbackFor != nil {
			return
		}
	}
	base, keepsBacklog := sh.all.base, sh.all.keepsBacklog.Load()
	standalone := !keepsBacklog && base.Standalone()
	for i := range out.Edits {
		e := &out.Edits[i]
		o := e.Result(base, sh.batch)
		var c txn.Change
		if standalone {
			c = e.StandaloneChange(base)
		} else {
			c = e.Change(base)
		}
		if o.Outline != nil && keepsBacklog {
			sh.batch.Log(backlog.Entry{Key: e.Key, Dot: e.Edit.Dot(), Delta: c.Delta})
		}
		c.Bind(e.Put(sh.batch, t.Origin))
		t.Changes = append(t.Changes, c)
	}
	for _, m := range out.Merged {
		if k := sh.batch.Of(m.Key); m.Rows != nil {
			k.Adopt(m.Rows)
		} else if m.RowsMoved {
			k.ReleaseRows()
		}
		c := txn.Change{Key: m.Key, Delta: m.Delta}
		c.Bind(sh.batch.Put(m.Key, m.Object, nil, t.Origin))
		t.Changes = append(t.Changes, c)
	}
	if keepsBacklog {
		sh.batch.Log(out.Applied...)
	}
}

// shardSource is the txn.Source of an ordinary task in its shard.
type shardSource shard

// Load returns the object as earlier tasks left it.
func (a *shardSource) Load(key object.Key) (*object.Object, error) {
	k, err := a.batch.Find(key)
	if err != nil {
		return nil, err
	}
	return k.Object, nil
}

// Whole is Load with a size limit. The shard is the only writer, so the cells cannot change meanwhile.
func (a *shardSource) Whole(key object.Key) (*object.Object, error) {
	o, err := a.Load(key)
	if err == nil && o != nil && o.Outline != nil && o.Outline.Bytes > a.all.base.MaxTaken {
		return nil, fmt.Errorf("%w: %d bytes", lookup.ErrTooLarge, o.Outline.Bytes)
	}
	return o, err
}

// Hint returns the hint as earlier tasks left it.
func (a *shardSource) Hint(key object.Key) (*row.Hint, error) { return a.batch.Hint(key) }

// Batch returns the shard's batch.
func (a *shardSource) Batch(object.Key) *batch.Batch { return a.batch }

// prefetch looks up the keys that tasks will read.
func (sh *shard) prefetch(tasks []*Task) {
	for _, t := range tasks {
		sh.prefetchKeys(t)
		if fn, ok := t.Func.(txn.ElementKeyed); ok {
			if key, name, ok := fn.Element(); ok {
				sh.batch.PrefetchElement(key, name)
			}
		}
	}
	sh.batch.LookUp()
}

// prefetchKeys adds a task's keys to the batch's next prefetch.
func (sh *shard) prefetchKeys(t *Task) {
	if fn, ok := t.Func.(txn.Keyed); ok {
		fn.Keys(sh.prefetchKey)
	}
}
