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
type commitGroup struct {
	all     *Shards
	txns    []*Txn
	shards  []*shard    // to acquire, in ascending order
	runner  txn.Runner  // runs the current txn function
	part    txn.Outcome // the share of its outcome that belongs to one task
	edits   partitioner[txn.Edited]
	merges  partitioner[txn.Merged]
	writes  writes        // of the transactions
	batches []*disk.Batch // of the shards that have something to write

	prefetched bool // the transactions' keys have been looked up
}

// newGroup returns a commit group of the given transactions.
func (all *Shards) newGroup(txns ...*Txn) *commitGroup {
	g := all.groupPool.Get().(*commitGroup)
	g.txns = append(g.txns, txns...)
	for _, tx := range txns {
		tx.group, tx.err, tx.long, tx.wantsOptimistic = g, nil, false, false
		for _, t := range tx.Tasks {
			if sh := all.shard(t.Slot); !slices.Contains(g.shards, sh) {
				g.shards = append(g.shards, sh)
			}
		}
	}
	slices.SortFunc(g.shards, func(a, b *shard) int { return a.batch.Summaries.Index - b.batch.Summaries.Index })
	return g
}

// recycle returns the group to the pool.
func (g *commitGroup) recycle() {
	g.runner.Begin(nil, nil, txn.Options{})
	g.part = txn.Outcome{}
	for _, tx := range g.txns {
		tx.group, tx.optimistic = nil, nil
	}
	clear(g.txns)
	clear(g.batches)
	g.txns, g.shards, g.batches = g.txns[:0], g.shards[:0], g.batches[:0]
	g.all.groupPool.Put(g)
}

// run runs the transactions, commits, and releases the shards, which the group must have acquired.
func (g *commitGroup) run(scanLimit int) {
	returned := false
	defer func() {
		for _, sh := range g.shards {
			if !returned {
				sh.die()
			}
			sh.relinquish()
		}
	}()
	if slices.ContainsFunc(g.shards, func(sh *shard) bool { return sh.dead }) {
		g.refuse(disk.ErrClosed)
		returned = true
		return
	}
	g.refuse(disk.ErrFailed) // in case a storage failure ends the goroutine; the commit is then in doubt
	g.prefetched = false
	for _, tx := range g.txns {
		tx.setErr(g.runTxn(tx, scanLimit))
	}
	err := g.commitAll()
	g.all.logCommit(&g.writes, err, g.shards...)
	if err != nil {
		g.all.base.Disk.Fail(fmt.Errorf("write: %w", err))
		g.refuse(disk.ErrFailed)
	}
	for _, tx := range g.txns {
		for _, t := range tx.Tasks {
			for i := range t.Changes {
				t.Changes[i].Resolve()
			}
		}
	}
	for _, sh := range g.shards {
		sh.batch.Reset()
		sh.batch.CloseRows()
		sh.batch.Notify()
	}
	returned = true
}

// refuse fails the transactions that have no error yet.
func (g *commitGroup) refuse(err error) {
	for _, tx := range g.txns {
		if tx.err == nil {
			tx.setErr(err)
		}
	}
}

// runTxn runs a transaction, or validates its optimistic run, and adds the outcome to the batches.
func (g *commitGroup) runTxn(tx *Txn, scanLimit int) (err error) {
	fn, record := &g.runner, (*changelog.Record)(nil)
	if tx.optimistic != nil {
		g.prefetch()
	}
	if tx.optimistic != nil && tx.optimistic.validate() {
		fn, record = &tx.optimistic.runner, tx.optimistic.record
	} else {
		record, err = g.runFunc(tx, scanLimit)
	}
	if err == nil {
		err = g.distribute(tx, fn)
	}
	if err == nil {
		g.writes.add(record)
	}
	return err
}

func (g *commitGroup) runFunc(tx *Txn, scanLimit int) (*changelog.Record, error) {
	g.runner.Begin(g.all.base, (*txnSource)(tx), txn.Options{
		Now: g.all.base.Now().UnixMilli(), MultiCommand: true, ScanLimit: scanLimit,
		MayForget: !slices.ContainsFunc(tx.Tasks, func(t *Task) bool { return t.FallbackFor != nil }),
	})
	record, err := g.runner.DoLogged(tx.Func, &g.all.changeLog)
	if err != nil {
		g.all.base.Logger.Error("a transaction failed", "error", err)
		return nil, err
	}
	tx.wantsOptimistic = g.runner.Refused() == errOptimistic
	tx.long = tx.wantsOptimistic || g.runner.Refused() == lookup.ErrAgain
	return record, g.runner.Refused()
}

// distribute adds the outcome of a transaction to the batches of its shards, entirely or not at all. Edits that belong
// to fallback tasks become hints.
func (g *commitGroup) distribute(tx *Txn, fn *txn.Runner) error {
	out := fn.Outcome()
	defer g.edits.clear()
	defer g.merges.clear()
	edits := g.edits.divide(len(tx.Tasks), out.Edits, func(e *txn.Edited) int { return tx.Part(e.Key) })
	merges := g.merges.divide(len(tx.Tasks), out.Merged, func(m *txn.Merged) int { return tx.Part(m.Key) })
	part := func(i int) *txn.Outcome {
		g.part = txn.Outcome{Now: out.Now, Fallback: tx.Tasks[i].FallbackFor != nil, Edits: edits[i], Merged: merges[i]}
		return &g.part
	}
	for i, t := range tx.Tasks {
		sh := g.all.shard(t.Slot)
		err := g.all.base.CheckSpace(part(i), func(key object.Key) *object.Object { return sh.batch.Of(key).Object })
		if err != nil {
			g.all.base.CountRefused(err)
			return err
		}
	}
	if len(tx.Tasks) > 0 {
		fn.ForgetRemoved(tx.Tasks[0].Origin)
	}
	for i, t := range tx.Tasks {
		g.all.shard(t.Slot).addOutcome(t, part(i))
	}
	return nil
}

// commitAll commits the batches of all shards. Readers see all changes of a transaction at once.
func (g *commitGroup) commitAll() error {
	commits := &g.all.base.Underway
	defer commits.Open(commits.Close(func(yield func(object.Key) bool) {
		for _, tx := range g.txns {
			for _, t := range tx.Tasks {
				if (len(tx.Tasks) > 1 || len(t.Changes) > 1) && !t.changed(yield) {
					return
				}
			}
		}
	}))
	return g.commit(0)
}

// commit has the shards from index i on write their batches as one, and then publish them.
func (g *commitGroup) commit(i int) error {
	if i == len(g.shards) {
		return g.write()
	}
	sh := g.shards[i]
	if len(g.shards) == 1 {
		return sh.batch.Commit()
	}
	wrote := false
	sh.batch.Apply = func(b *disk.Batch) error {
		wrote = true
		g.batches = append(g.batches, b)
		return g.commit(i + 1)
	}
	err := sh.batch.Commit()
	sh.batch.Apply = sh.all.base.Disk.Apply
	if err == nil && !wrote {
		err = g.commit(i + 1)
	}
	return err
}

func (g *commitGroup) write() error {
	if len(g.batches) == 0 {
		return nil
	}
	all := g.batches[0]
	for _, b := range g.batches[1:] {
		if err := all.Add(b); err != nil {
			return err
		}
	}
	return g.all.base.Disk.Apply(all)
}

// txnSource is the txn.Source of a transaction. It reads each key from its shard, or from its hint for a fallback task.
type txnSource Txn

// errNoPart means that a txn function wants the hint of a key that belongs to none of its tasks.
var errNoPart = errors.New("the key is not part of the transaction")

func (st *txnSource) source(part int) txn.Source {
	t := st.Tasks[part]
	sh := st.group.all.shard(t.Slot)
	if t.FallbackFor != nil {
		return (*hintSource)(sh)
	}
	return (*shardSource)(sh)
}

// Load implements txn.Source.
func (st *txnSource) Load(key object.Key) (*object.Object, error) {
	st.group.prefetch()
	if part := st.Part(key); part >= 0 {
		return st.source(part).Load(key)
	}
	if sh := st.group.all.shard(key.Slot()); slices.Contains(st.group.shards, sh) {
		return (*shardSource)(sh).Load(key) // a lookup from outside could wait for the shard that the group holds
	}
	r, err := st.group.all.base.Keys.Load(key)
	if err != nil {
		return nil, err
	}
	o, err := st.group.all.base.Keys.Decode(r)
	if err != nil {
		return nil, err
	}
	return st.group.all.base.Keys.Attach(key, o, r, st.group.runner.Reader()), nil
}

// Whole implements txn.Source.
func (st *txnSource) Whole(key object.Key) (*object.Object, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Whole(key)
	}
	if sh := st.group.all.shard(key.Slot()); slices.Contains(st.group.shards, sh) {
		return (*shardSource)(sh).Whole(key)
	}
	return st.group.all.base.Keys.Whole(key, st.group.all.base.MaxTaken)
}

// Hint returns the hint of a key that belongs to one of the tasks.
func (st *txnSource) Hint(key object.Key) (*row.Hint, error) {
	if part := st.Part(key); part >= 0 {
		return st.source(part).Hint(key)
	}
	return nil, errNoPart
}

// Batch returns the batch of the key's shard, or nil if the group does not hold that shard.
func (st *txnSource) Batch(key object.Key) *batch.Batch {
	if sh := st.group.all.shard(key.Slot()); slices.Contains(st.group.shards, sh) {
		return sh.batch
	}
	return nil
}

// prefetch looks up the keys of all transactions. It is deferred until the first read, because a function may ask to
// run optimistically before that.
func (g *commitGroup) prefetch() {
	if g.prefetched {
		return
	}
	g.prefetched = true
	for _, tx := range g.txns {
		for _, t := range tx.Tasks {
			g.all.shard(t.Slot).prefetchKeys(t)
		}
	}
	for _, sh := range g.shards {
		sh.batch.LookUp()
	}
}
