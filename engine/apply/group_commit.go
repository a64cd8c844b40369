package apply

import (
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/txn"
)

// commitGroup is a sequence of transactions that run one after another and share one flush of the log.
type commitGroup struct {
	all    *Shards
	txns   []*Txn
	shards []*shard // to acquire, in ascending order; then those that a dynamic transaction adds

	runner *txn.Runner
	commit txn.GroupCommit
}

// newGroup returns a commit group of the given transactions.
func (all *Shards) newGroup(txns ...*Txn) *commitGroup {
	g := all.groupPool.Get().(*commitGroup)
	g.txns = append(g.txns, txns...)
	for _, tx := range txns {
		tx.err = nil
		for _, sh := range tx.shards.list {
			g.shards = withShard(g.shards, sh)
		}
	}
	slices.SortFunc(g.shards, func(a, b *shard) int { return a.index - b.index })
	return g
}

// recycle returns the group to the pool.
func (g *commitGroup) recycle() {
	clear(g.txns)
	g.txns, g.shards = g.txns[:0], g.shards[:0]
	g.all.groupPool.Put(g)
}

// run runs the transactions and releases the shards, which the group must have acquired.
func (g *commitGroup) run() {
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
	for rest := g.txns; len(rest) > 0; {
		part := rest[:g.prefetch(rest)]
		rest = rest[len(part):]
		for _, tx := range part {
			if tx.sequence {
				tx.ran = g.runSequence(tx.Tasks)
			} else {
				tx.setErr(g.runTxn(tx))
			}
		}
		g.runner.Prefetch().Clear()
	}
	if err := g.commit.Flush(g.all.base); err != nil {
		g.refuse(disk.ErrFailed)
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

// runTxn commits a transaction's optimistic run if that is valid, and otherwise runs and commits it.
func (g *commitGroup) runTxn(tx *Txn) error {
	for _, t := range tx.Tasks {
		t.resetChanges()
	}
	if r := tx.optimistic; r != nil {
		tx.optimistic = nil
		defer r.End()
		if r.Valid() {
			return r.Commit(&g.commit)
		}
	}
	defer g.runner.End()
	if err := g.runner.Run(tx.Func, tx.options(g)); err != nil {
		return err
	}
	return g.runner.Commit(&g.commit)
}

// maxPrefetch is about the number of keys that the CPU cache holds.
const maxPrefetch = 1024

// prefetch loads the keys of the first transactions into the CPU cache, and returns how many transactions those are.
func (g *commitGroup) prefetch(txns []*Txn) (n int) {
	p := g.runner.Prefetch()
	for _, tx := range txns[:min(len(txns), prefetchTasks)] {
		if p.Len() >= prefetchTasks && !g.all.base.DB.HasCold() {
			break
		}
		n++
		for i := 0; i < len(tx.Tasks) && p.Len() < maxPrefetch; i++ {
			p.AddFunc(tx.Tasks[i].Func)
		}
	}
	p.ReadCold(g.all.base.DB)
	if dry := g.runner.DryRuns(); dry != nil {
		p.EachKey(dry.AddKey)
		for _, tx := range txns[:n] {
			for i := 0; tx.sequence && i < min(len(tx.Tasks), maxPrefetch) && !tx.Tasks[i].Large; i++ {
				dry.AddFunc(tx.Tasks[i].Func)
			}
		}
		dry.Run()
	}
	p.Warm(g.all.base.DB, txn.Mark{}, p.End())
	return n
}
