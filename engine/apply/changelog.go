package apply

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// ChangeLog returns the log that receives the shards' commits while it is on.
func (all *Shards) ChangeLog() *changelog.Log { return &all.changeLog }

// writes holds the change log records of a batch until it is committed.
type writes []*changelog.Record

// add appends a record. r is nil if the txn function wrote nothing or the change log is off.
func (w *writes) add(r *changelog.Record) {
	if r != nil {
		*w = append(*w, r)
	}
}

// logCommit logs a successful commit of some shards: its writes, and the versions of keys that it changed in other
// ways. It must be called before the batches are reset.
func (all *Shards) logCommit(w *writes, failed error, shards ...*shard) {
	taken := *w
	*w = nil
	if failed != nil || !all.changeLog.On() {
		return
	}
	records := make([][]byte, 0, len(taken))
	written := make(map[object.Key]causal.Digest, len(taken))
	for _, r := range taken {
		records = append(records, r.Encode())
		for i := range r.Changes {
			written[r.Changes[i].Key] = r.Changes[i].After.Digest
		}
	}
	for _, sh := range shards {
		records = sh.batch.AppendVersions(records, written)
	}
	all.changeLog.Append(records...)
}
