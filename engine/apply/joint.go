package apply

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// joint is steps that run one after the other, each on what those before it have left. What they have changed is written in one batch of storage. A step that
// is refused has no part in that.
type joint struct {
	all     *Appliers
	steps   []*Step
	shards  []*shard    // that are taken over, in their order
	body    txn.Run     // that runs
	part    txn.Outcome // what it has done for one of its tasks
	edits   groups[txn.Edited]
	merges  groups[txn.Merged]
	writes  writes        // of the steps
	batches []*disk.Batch // of the shards that have something to write

	expected bool // the keys of the steps have been looked up
}

// join returns a joint of steps.
func (all *Appliers) join(steps ...*Step) *joint {
	j := all.joints.Get().(*joint)
	j.steps = append(j.steps, steps...)
	for _, step := range steps {
		step.with, step.err, step.long, step.leaves = j, nil, false, false
		for _, t := range step.Tasks {
			if sh := all.shard(t.Slot); !slices.Contains(j.shards, sh) {
				j.shards = append(j.shards, sh)
			}
		}
	}
	slices.SortFunc(j.shards, func(a, b *shard) int { return a.batch.Summaries.Index - b.batch.Summaries.Index })
	return j
}

// giveBack ends the use of a joint.
func (j *joint) giveBack() {
	j.body.Begin(nil, nil, txn.Terms{})
	j.part = txn.Outcome{}
	for _, step := range j.steps {
		step.with, step.ahead = nil, nil
	}
	clear(j.steps)
	clear(j.batches)
	j.steps, j.shards, j.batches = j.steps[:0], j.shards[:0], j.batches[:0]
	j.all.joints.Put(j)
}

// run runs the bodies and commits, while the shards are the joint's.
func (j *joint) run(patience int) {
	returned := false
	defer func() {
		for _, sh := range j.shards {
			if !returned {
				sh.die()
			}
			sh.handBack()
		}
	}()
	if slices.ContainsFunc(j.shards, func(sh *shard) bool { return sh.dead }) {
		j.refuse(disk.ErrClosed)
		returned = true
		return
	}
	j.refuse(disk.ErrFailed) // should storage end the goroutine: it may have been committed
	j.expected = false
	for _, step := range j.steps {
		step.refuse(j.runStep(step, patience))
	}
	err := j.commitAll()
	j.all.logCommit(&j.writes, err, j.shards...)
	if err != nil {
		j.all.base.Disk.Fail(fmt.Errorf("write: %w", err))
		j.refuse(disk.ErrFailed)
	}
	for _, step := range j.steps {
		for _, t := range step.Tasks {
			for i := range t.Changes {
				t.Changes[i].Settle()
			}
		}
	}
	for _, sh := range j.shards {
		sh.batch.Forget()
		sh.batch.CloseRows()
		sh.batch.Tell()
	}
	returned = true
}

// refuse refuses the steps that have no other error yet.
func (j *joint) refuse(err error) {
	for _, step := range j.steps {
		if step.err == nil {
			step.refuse(err)
		}
	}
}

// runStep makes what the body of a step does part of the batches.
func (j *joint) runStep(step *Step, patience int) (err error) {
	body, record := &j.body, (*changelog.Record)(nil)
	if step.ahead != nil {
		j.expect()
	}
	if step.ahead != nil && step.ahead.validate() {
		body, record = &step.ahead.run, step.ahead.record
	} else {
		record, err = j.runBody(step, patience)
	}
	if err == nil {
		err = j.distribute(step, body)
	}
	if err == nil {
		j.writes.add(record)
	}
	return err
}

func (j *joint) runBody(step *Step, patience int) (*changelog.Record, error) {
	j.body.Begin(j.all.base, (*joined)(step), txn.Terms{
		Now: j.all.base.Now().UnixMilli(), Several: true, Patience: patience,
		Forgets: !slices.ContainsFunc(step.Tasks, func(t *Task) bool { return t.StandsFor != nil }),
	})
	record, err := j.body.DoLogged(step.Body, &j.all.changeLog)
	if err != nil {
		j.all.base.Logger.Error("a step failed", "error", err)
		return nil, err
	}
	step.leaves = j.body.Refused() == errLeave
	step.long = step.leaves || j.body.Refused() == lookup.ErrAgain
	return record, j.body.Refused()
}

// distribute makes what a body has done part of the batches of the shards, or nothing of it. Those of the hints that it has changed are of tasks that stand in.
func (j *joint) distribute(step *Step, body *txn.Run) error {
	out := body.Outcome()
	defer j.edits.clear()
	defer j.merges.clear()
	edits := j.edits.divide(len(step.Tasks), out.Edits, func(e *txn.Edited) int { return step.Part(e.Key) })
	merges := j.merges.divide(len(step.Tasks), out.Merged, func(m *txn.Merged) int { return step.Part(m.Key) })
	part := func(i int) *txn.Outcome {
		j.part = txn.Outcome{Now: out.Now, StandsIn: step.Tasks[i].StandsFor != nil, Edits: edits[i], Merged: merges[i]}
		return &j.part
	}
	for i, t := range step.Tasks {
		sh := j.all.shard(t.Slot)
		if err := j.all.base.CheckRoom(part(i), func(key object.Key) *object.Object { return sh.batch.Of(key).Object }); err != nil {
			j.all.base.CountRefused(err)
			return err
		}
	}
	if len(step.Tasks) > 0 {
		body.ForgetRemoved(step.Tasks[0].By)
	}
	for i, t := range step.Tasks {
		j.all.shard(t.Slot).take(t, part(i))
	}
	return nil
}

// commitAll commits the batches of all shards. Readers see the keys that one step has changed at once.
func (j *joint) commitAll() error {
	commits := &j.all.base.Underway
	defer commits.Open(commits.Close(func(yield func(object.Key) bool) {
		for _, step := range j.steps {
			for _, t := range step.Tasks {
				if (len(step.Tasks) > 1 || len(t.Changes) > 1) && !t.changed(yield) {
					return
				}
			}
		}
	}))
	return j.commit(0)
}

// commit has the shards from the i-th on write their batches as one, and publish them when that is done.
func (j *joint) commit(i int) error {
	if i == len(j.shards) {
		return j.write()
	}
	sh := j.shards[i]
	if len(j.shards) == 1 {
		return sh.batch.Commit()
	}
	wrote := false
	sh.batch.Apply = func(b *disk.Batch) error {
		wrote = true
		j.batches = append(j.batches, b)
		return j.commit(i + 1)
	}
	err := sh.batch.Commit()
	sh.batch.Apply = sh.all.base.Disk.Apply
	if err == nil && !wrote {
		err = j.commit(i + 1)
	}
	return err
}

func (j *joint) write() error {
	if len(j.batches) == 0 {
		return nil
	}
	all := j.batches[0]
	for _, b := range j.batches[1:] {
		if err := all.Add(b); err != nil {
			return err
		}
	}
	return j.all.base.Disk.Apply(all)
}

// joined is a step as the source of its body: the applier of each key, or what that keeps for others.
type joined Step

// errNoPart says that a body has read a key of no task, and wants to change it.
var errNoPart = errors.New("a key that the step does not have")

func (st *joined) source(part int) txn.Source {
	t := st.Tasks[part]
	sh := st.with.all.shard(t.Slot)
	if t.StandsFor != nil {
		return (*standIn)(sh)
	}
	return (*applied)(sh)
}

// Load is what is known of a key.
func (st *joined) Load(key object.Key) (*object.Object, error) {
	st.with.expect()
	if part := st.Part(key); part >= 0 {
		return st.source(part).Load(key)
	}
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return (*applied)(sh).Load(key) // a reader beside the applier may wait for it
	}
	r, err := st.with.all.base.Keys.Load(key)
	if err != nil {
		return nil, err
	}
	o, err := st.with.all.base.Keys.Decode(r)
	if err != nil {
		return nil, err
	}
	return st.with.all.base.Keys.Attach(key, o, r, st.with.body.Reader()), nil
}

// Whole is Load with all cells.
func (st *joined) Whole(key object.Key) (*object.Object, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Whole(key)
	}
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return (*applied)(sh).Whole(key)
	}
	return st.with.all.base.Keys.Whole(key, st.with.all.base.MaxTaken)
}

// Hint is what is kept of a key of a task.
func (st *joined) Hint(key object.Key) (*row.Hint, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Hint(key)
	}
	return nil, errNoPart
}

// Batch is that of the key's applier, if the step has it.
func (st *joined) Batch(key object.Key) *batch.Batch {
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return sh.batch
	}
	return nil
}

// expect is that of shards, for the keys of steps. It is put off until a key is read, as a body may leave before.
func (j *joint) expect() {
	if j.expected {
		return
	}
	j.expected = true
	for _, step := range j.steps {
		for _, t := range step.Tasks {
			j.all.shard(t.Slot).expectOf(t)
		}
	}
	for _, sh := range j.shards {
		sh.batch.LookUp()
	}
}
