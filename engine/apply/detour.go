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

// detour is tasks that run beside their applier, one after the other: the first met a long row, the others are on the same keys and came before it
// began. So many changes of a long value that come together write it once.
type detour struct {
	sh      *shard
	tasks   []*Task
	keys    []object.Key // of the first
	waiting []*Task      // the applier's
	rounds  int

	// What follows is of one round.
	run  txn.Run
	err  error // of all
	read []besideKey
	held []*lookup.Moment // of objects with cells in rows
	made []batch.Prepared // what the bodies have made of the keys
	done []besideTask     // what became of the tasks that have run; the others have to wait
}

// besideTask is what one body has done.
type besideTask struct {
	err     error
	changes []txn.Change
	applied []backlog.Entry
	record  *changelog.Record
}

// besideKey is a key as the body found it.
type besideKey struct {
	key    object.Key
	record cache.Record
	object *object.Object // its cells in rows, if any, are those of one moment
}

// begin runs the bodies, and brings the tasks back to the applier.
func (b *detour) begin() {
	s := b.sh.all
	b.err = disk.ErrFailed // should storage end the goroutine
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
			break // it begins again by itself
		}
	}
	b.err = b.prepare()
}

// runTask runs one body on what those before it have left. An error says that it cannot run here.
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

// prepare writes what can be written before the applier has it.
func (b *detour) prepare() error {
	for i := range b.made {
		if err := b.sh.all.base.Prepare(&b.made[i]); err != nil {
			b.sh.all.base.Disk.Fail(err)
			return disk.ErrFailed
		}
	}
	return nil
}

// aside is a detour as the source of its bodies.
type aside detour

// Load finds a key beside the applier, or as the bodies before have left it.
func (b *aside) Load(key object.Key) (*object.Object, error) {
	for i := range b.made {
		if b.made[i].Key == key {
			if b.made[i].Object.Outline != nil {
				return nil, errWithin // what has changed is for the applier to take into rows first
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

// hold reads an object with cells in rows as of one moment.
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

// sameRows reports whether an object has the rows and the context of another.
func sameRows(a, b *object.Object) bool {
	return inRows(b) && a.Outline.Generation == b.Outline.Generation && a.Context.Equal(b.Context)
}

// release ends the reading of rows.
func (b *detour) release() {
	for _, m := range b.held {
		if err := m.Close(); err != nil {
			b.sh.all.base.Disk.Fail(fmt.Errorf("read cells: %w", err))
		}
	}
	b.held = nil
}

// Whole is Load. Cells in rows are for the applier.
func (b *aside) Whole(key object.Key) (*object.Object, error) {
	o, err := b.Load(key)
	if o != nil && o.Outline != nil {
		return nil, errWithin
	}
	return o, err
}

// Hint is for the applier.
func (b *aside) Hint(object.Key) (*row.Hint, error) { return nil, errWithin }

// Batch is none: the applier takes what has been made.
func (b *aside) Batch(object.Key) *batch.Batch { return nil }

// inRows reports whether an object has cells in rows.
func inRows(o *object.Object) bool { return o != nil && o.Outline != nil }
