package apply

import (
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/backlog"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// slowRun is a sequence of tasks that run outside their shard. The first needed the slow path; the others use the same
// keys and were queued before it started. Many changes to a long value thus write it only once.
type slowRun struct {
	sh       *shard
	tasks    []*Task
	keys     []object.Key // of the first task
	waiting  []*Task      // tasks that wait for the run; owned by the shard
	attempts int

	// The state of one attempt.
	runner    txn.Runner
	err       error // of the whole attempt
	read      []readKey
	snapshots []*lookup.Moment // snapshots of objects with cells in rows
	made      []batch.Prepared // the resulting objects
	done      []slowResult     // results of the tasks that ran; the others go back to waiting
}

// slowResult is the result of one task in a slow run.
type slowResult struct {
	err     error
	changes []txn.Change
	applied []backlog.Entry
	record  *changelog.Record
}

// readKey is a key as a txn function outside the shard read it.
type readKey struct {
	key    object.Key
	record cache.Record
	object *object.Object // its cells in rows, if any, come from a snapshot
}

// execute runs the tasks and then resubmits the first to the shard.
func (b *slowRun) execute() {
	s := b.sh.all
	b.err = disk.ErrFailed // in case a storage failure ends the goroutine
	defer func() {
		b.sh.submit(b.tasks[0])
		s.slowCount.Add(-1)
		notify(s.returned)
	}()
	s.slowTokens <- struct{}{}
	defer func() { <-s.slowTokens }()
	defer b.release()
	now := s.base.Now().UnixMilli()
	for _, t := range b.tasks {
		if err := b.runTask(t, now); err != nil {
			if len(b.done) == 0 {
				b.err = err
				return
			}
			break // this task is retried separately
		}
	}
	b.err = b.prepare()
}

// runTask runs one task on the results of the previous ones. An error means that it cannot run here.
func (b *slowRun) runTask(t *Task, now int64) error {
	s := b.sh.all
	b.runner.Begin(s.base, (*slowSource)(b), txn.Options{Now: now})
	record, err := b.runner.DoLogged(t.Func, &s.changeLog)
	if refused := b.runner.Refused(); refused != nil {
		return refused
	}
	if err != nil {
		s.base.Logger.Error("a task failed", "error", err)
		b.done = append(b.done, slowResult{err: err})
		return nil
	}
	out := b.runner.Outcome()
	before := func(key object.Key) *object.Object {
		o, _ := (*slowSource)(b).Load(key)
		return o
	}
	if err := s.base.CheckSpace(out, before); err != nil {
		return err
	}
	done := slowResult{applied: slices.Clone(out.Applied), record: record}
	for i := range out.Edits {
		e := &out.Edits[i]
		o := e.Result(s.base, nil)
		c := e.Change(s.base)
		if o.Outline != nil {
			done.applied = append(done.applied, backlog.Entry{Key: e.Key, Dot: e.Edit.Dot(), Delta: c.Delta})
		}
		done.changes = append(done.changes, c)
		b.setResult(e.Key, o)
	}
	for _, m := range out.Merged {
		done.changes = append(done.changes, txn.Change{Key: m.Key})
		b.setResult(m.Key, m.Object)
	}
	b.done = append(b.done, done)
	return nil
}

func (b *slowRun) setResult(key object.Key, o *object.Object) {
	for i := range b.made {
		if b.made[i].Key == key {
			b.made[i].Object = o
			return
		}
	}
	b.made = append(b.made, batch.Prepared{Key: key, Object: o})
}

// prepare does the writes that need not wait for the shard.
func (b *slowRun) prepare() error {
	for i := range b.made {
		if err := b.sh.all.base.Prepare(&b.made[i]); err != nil {
			b.sh.all.base.Disk.Fail(err)
			return disk.ErrFailed
		}
	}
	return nil
}

// slowSource is the txn.Source of a slow run.
type slowSource slowRun

// Load returns a key as earlier tasks of the run left it, or else as committed.
func (b *slowSource) Load(key object.Key) (*object.Object, error) {
	for i := range b.made {
		if b.made[i].Key == key {
			if b.made[i].Object.Outline != nil {
				return nil, errNeedsShard // the shard must first write the changed cells to rows
			}
			return b.made[i].Object, nil
		}
	}
	for i := range b.read {
		if b.read[i].key == key {
			if inRows(b.read[i].object) && !b.runner.LongScanAllowed() {
				return nil, errNeedsShard
			}
			return b.read[i].object, nil
		}
	}
	r, err := b.sh.all.base.Keys.Load(key)
	if err != nil {
		return nil, err
	}
	o, err := b.sh.all.base.Keys.Decode(r)
	if err != nil {
		return nil, err
	}
	if o != nil && o.Outline != nil {
		if !b.runner.LongScanAllowed() {
			return nil, errNeedsShard
		}
		return b.snapshot(key)
	}
	if p, ok := lookup.TextIn(r); ok {
		lookup.PutText(o, p, nil, nil)
	}
	b.read = append(b.read, readKey{key, r, o})
	return o, nil
}

// snapshot reads a snapshot of an object with cells in rows.
func (b *slowSource) snapshot(key object.Key) (*object.Object, error) {
	s := b.sh.all
	for {
		r, err := s.base.Keys.Load(key)
		if err != nil {
			return nil, err
		}
		o, err := s.base.Keys.Decode(r)
		if err != nil || !inRows(o) {
			b.read = append(b.read, readKey{key, r, o})
			return o, err
		}
		m, err := s.base.Keys.Moment(key, b.runner.Reader())
		if err != nil {
			return nil, err
		}
		b.snapshots = append(b.snapshots, m)
		if sameRows(o, m.Object) {
			b.read = append(b.read, readKey{key, r, m.Object})
			return m.Object, nil
		}
	}
}

// sameRows reports whether two objects have the same generation of rows and the same context.
func sameRows(a, b *object.Object) bool {
	return inRows(b) && a.Outline.Generation == b.Outline.Generation && a.Context.Equal(b.Context)
}

// release closes the snapshots.
func (b *slowRun) release() {
	for _, m := range b.snapshots {
		if err := m.Close(); err != nil {
			b.sh.all.base.Disk.Fail(fmt.Errorf("read cells: %w", err))
		}
	}
	b.snapshots = nil
}

// Whole is Load, except that objects with cells in rows need the shard.
func (b *slowSource) Whole(key object.Key) (*object.Object, error) {
	o, err := b.Load(key)
	if o != nil && o.Outline != nil {
		return nil, errNeedsShard
	}
	return o, err
}

// Hint fails: hints need the shard.
func (b *slowSource) Hint(object.Key) (*row.Hint, error) { return nil, errNeedsShard }

// Batch returns nil: the function runs outside the shard.
func (b *slowSource) Batch(object.Key) *batch.Batch { return nil }

// inRows reports whether an object has cells in rows.
func inRows(o *object.Object) bool { return o != nil && o.Outline != nil }
