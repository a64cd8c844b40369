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
type detour struct {
	sh      *shard
	tasks   []*Task
	keys    []object.Key // of the first task
	waiting []*Task      // tasks that wait for the run; owned by the shard
	rounds  int

	// The state of one attempt.
	run  txn.Run
	err  error // of the whole attempt
	read []besideKey
	held []*lookup.Moment // snapshots of objects with cells in rows
	made []batch.Prepared // the resulting objects
	done []besideTask     // results of the tasks that ran; the others go back to waiting
}

// slowResult is the result of one task in a slow run.
type besideTask struct {
	err     error
	changes []txn.Change
	applied []backlog.Entry
	record  *changelog.Record
}

// readKey is a key as a txn function outside the shard read it.
type besideKey struct {
	key    object.Key
	record cache.Record
	object *object.Object // its cells in rows, if any, come from a snapshot
}

// execute runs the tasks and then resubmits the first to the shard.
func (b *detour) begin() {
	s := b.sh.all
	b.err = disk.ErrFailed // in case a storage failure ends the goroutine
	defer func() {
		b.sh.submit(b.tasks[0])
		s.besides.Add(-1)
		notify(s.returned)
	}()
	s.room <- struct{}{}
	defer func() { <-s.room }()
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
func (b *detour) runTask(t *Task, now int64) error {
	s := b.sh.all
	b.run.Begin(s.base, (*aside)(b), txn.Terms{Now: now})
	record, err := b.run.DoLogged(t.Body, &s.changeLog)
	if refused := b.run.Refused(); refused != nil {
		return refused
	}
	if err != nil {
		s.base.Logger.Error("a task failed", "error", err)
		b.done = append(b.done, besideTask{err: err})
		return nil
	}
	out := b.run.Outcome()
	if err := s.base.CheckRoom(out, func(key object.Key) *object.Object { o, _ := (*aside)(b).Load(key); return o }); err != nil {
		return err
	}
	done := besideTask{applied: slices.Clone(out.Applied), record: record}
	for i := range out.Edits {
		e := &out.Edits[i]
		o := e.Result(s.base, nil)
		c := e.Change(s.base)
		if o.Outline != nil {
			done.applied = append(done.applied, backlog.Entry{Key: e.Key, Dot: e.Edit.Dot(), Delta: c.Delta})
		}
		done.changes = append(done.changes, c)
		b.make(e.Key, o)
	}
	for _, m := range out.Merged {
		done.changes = append(done.changes, txn.Change{Key: m.Key})
		b.make(m.Key, m.Object)
	}
	b.done = append(b.done, done)
	return nil
}

func (b *detour) make(key object.Key, o *object.Object) {
	for i := range b.made {
		if b.made[i].Key == key {
			b.made[i].Object = o
			return
		}
	}
	b.made = append(b.made, batch.Prepared{Key: key, Object: o})
}

// prepare does the writes that need not wait for the shard.
func (b *detour) prepare() error {
	for i := range b.made {
		if err := b.sh.all.base.Prepare(&b.made[i]); err != nil {
			b.sh.all.base.Disk.Fail(err)
			return disk.ErrFailed
		}
	}
	return nil
}

// slowSource is the txn.Source of a slow run.
type aside detour

// Load returns a key as earlier tasks of the run left it, or else as committed.
func (b *aside) Load(key object.Key) (*object.Object, error) {
	for i := range b.made {
		if b.made[i].Key == key {
			if b.made[i].Object.Outline != nil {
				return nil, errWithin // the shard must first write the changed cells to rows
			}
			return b.made[i].Object, nil
		}
	}
	for i := range b.read {
		if b.read[i].key == key {
			if inRows(b.read[i].object) && !b.run.GoesFar() {
				return nil, errWithin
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
		if !b.run.GoesFar() {
			return nil, errWithin
		}
		return b.hold(key)
	}
	if p, ok := lookup.TextIn(r); ok {
		lookup.PutText(o, p, nil, nil)
	}
	b.read = append(b.read, besideKey{key, r, o})
	return o, nil
}

// snapshot reads a snapshot of an object with cells in rows.
func (b *aside) hold(key object.Key) (*object.Object, error) {
	s := b.sh.all
	for {
		r, err := s.base.Keys.Load(key)
		if err != nil {
			return nil, err
		}
		o, err := s.base.Keys.Decode(r)
		if err != nil || !inRows(o) {
			b.read = append(b.read, besideKey{key, r, o})
			return o, err
		}
		m, err := s.base.Keys.Moment(key, b.run.Reader())
		if err != nil {
			return nil, err
		}
		b.held = append(b.held, m)
		if sameRows(o, m.Object) {
			b.read = append(b.read, besideKey{key, r, m.Object})
			return m.Object, nil
		}
	}
}

// sameRows reports whether two objects have the same generation of rows and the same context.
func sameRows(a, b *object.Object) bool {
	return inRows(b) && a.Outline.Generation == b.Outline.Generation && a.Context.Equal(b.Context)
}

// release closes the snapshots.
func (b *detour) release() {
	for _, m := range b.held {
		if err := m.Close(); err != nil {
			b.sh.all.base.Disk.Fail(fmt.Errorf("read cells: %w", err))
		}
	}
	b.held = nil
}

// Whole is Load, except that objects with cells in rows need the shard.
func (b *aside) Whole(key object.Key) (*object.Object, error) {
	o, err := b.Load(key)
	if o != nil && o.Outline != nil {
		return nil, errWithin
	}
	return o, err
}

// Hint fails: hints need the shard.
func (b *aside) Hint(object.Key) (*row.Hint, error) { return nil, errWithin }

// Batch returns nil: the function runs outside the shard.
func (b *aside) Batch(object.Key) *batch.Batch { return nil }

// inRows reports whether an object has cells in rows.
func inRows(o *object.Object) bool { return o != nil && o.Outline != nil }
