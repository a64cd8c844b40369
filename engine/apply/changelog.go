package apply

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// ChangeLog takes what the appliers commit, while it is on.
func (all *Appliers) ChangeLog() *changelog.Log { return &all.changeLog }

// writes are the records of the bodies in a batch, until that is committed.
type writes []*changelog.Record

// add takes a record, which is nil for a body that has written nothing, and while the change log is off.
func (w *writes) add(r *changelog.Record) {
	if r != nil {
		*w = append(*w, r)
	}
}

// logCommit logs one commit of some shards, unless it has failed: its writes, and the versions of the keys that it has
// changed in other ways. The batches must not be forgotten yet.
func (all *Appliers) logCommit(w *writes, failed error, shards ...*shard) {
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
