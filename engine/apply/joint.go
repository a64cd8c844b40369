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

// commitGroup is a sequence of transactions that run one after another, each seeing the previous ones' changes, and are
// committed in one disk batch. A refused transaction contributes nothing.
type joint struct {
	all     *Appliers
	steps   []*Step
	shards  []*shard    // to acquire, in ascending order
	body    txn.Run     // runs the current txn function
	part    txn.Outcome // the share of its outcome that belongs to one task
	edits   groups[txn.Edited]
	merges  groups[txn.Merged]
	writes  writes        // of the transactions
	batches []*disk.Batch // of the shards that have something to write

	expected bool // the transactions' keys have been looked up
}

// newGroup returns a commit group of the given transactions.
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

// recycle returns the group to the pool.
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

// run runs the transactions, commits, and releases the shards, which the group must have acquired.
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
	j.refuse(disk.ErrFailed) // in case a storage failure ends the goroutine; the commit is then in doubt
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

// refuse fails the transactions that have no error yet.
func (j *joint) refuse(err error) {
	for _, step := range j.steps {
		if step.err == nil {
			step.refuse(err)
		}
	}
}

// runTxn runs a transaction, or validates its optimistic run, and adds the outcome to the batches.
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
		j.all.base.Logger.Error("a transaction failed", "error", err)
		return nil, err
	}
	step.leaves = j.body.Refused() == errLeave
	step.long = step.leaves || j.body.Refused() == lookup.ErrAgain
	return record, j.body.Refused()
}

// distribute adds the outcome of a transaction to the batches of its shards, entirely or not at all. Edits that belong
// to fallback tasks become hints.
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

// commitAll commits the batches of all shards. Readers see all changes of a transaction at once.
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

// commit has the shards from index i on write their batches as one, and then publish them.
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

// txnSource is the txn.Source of a transaction. It reads each key from its shard, or from its hint for a fallback task.
type joined Step

// errNoPart means that a txn function wants the hint of a key that belongs to none of its tasks.
var errNoPart = errors.New("the key is not part of the transaction")

func (st *joined) source(part int) txn.Source {
	t := st.Tasks[part]
	sh := st.with.all.shard(t.Slot)
	if t.StandsFor != nil {
		return (*standIn)(sh)
	}
	return (*applied)(sh)
}

// Load implements txn.Source.
func (st *joined) Load(key object.Key) (*object.Object, error) {
	st.with.expect()
	if part := st.Part(key); part >= 0 {
		return st.source(part).Load(key)
	}
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return (*applied)(sh).Load(key) // a lookup from outside could wait for the shard that the group holds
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

// Whole implements txn.Source.
func (st *joined) Whole(key object.Key) (*object.Object, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Whole(key)
	}
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return (*applied)(sh).Whole(key)
	}
	return st.with.all.base.Keys.Whole(key, st.with.all.base.MaxTaken)
}

// Hint returns the hint of a key that belongs to one of the tasks.
func (st *joined) Hint(key object.Key) (*row.Hint, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Hint(key)
	}
	return nil, errNoPart
}

// Batch returns the batch of the key's shard, or nil if the group does not hold that shard.
func (st *joined) Batch(key object.Key) *batch.Batch {
	if sh := st.with.all.shard(key.Slot()); slices.Contains(st.with.shards, sh) {
		return sh.batch
	}
	return nil
}

// prefetch looks up the keys of all transactions. It is deferred until the first read, because a function may ask to
// run optimistically before that.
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
