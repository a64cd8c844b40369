package apply

import (
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/txn"
)

// Validating and committing many keys takes too long to hold the shards. A large optimistic transaction therefore
// pauses them only to lock its keys, and commits while they serve other keys. A task that reads a locked key waits, and
// its shard with it. That cannot deadlock: the transaction needs no shard any more, and while keys are locked, no task
// runs on its submitter's goroutine.

// declaresManyKeys reports whether the transaction is known to be large before it runs.
func (tx *Txn) declaresManyKeys() bool { return max(len(tx.Tasks), tx.Keys) > txn.LargeKeys }

// commitLarge commits an optimistic run, and ends it. It reports false if the run is no longer valid.
func (all *Shards) commitLarge(tx *Txn, r *txn.Runner) bool {
	defer r.End()
	all.largeToken <- struct{}{}
	defer func() { <-all.largeToken }()
	r.LockKeys(all.Pause)
	defer r.UnlockKeys()
	if all.base.DB.Failed() || !r.Valid() {
		return false
	}
	for _, t := range tx.Tasks {
		t.resetChanges()
	}
	var commit txn.GroupCommit
	tx.setErr(r.Commit(&commit))
	if err := commit.Flush(all.base); err != nil && tx.err == nil {
		tx.setErr(disk.ErrFailed)
	}
	return true
}
