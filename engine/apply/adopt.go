package apply

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// adopt has the shard give the rows to the key's object. It runs between two batches, when the backlog is complete. It
// reports false if the local changes since the copy began exceed limit bytes or are not all in the backlog.
func (r *copyRows) adopt(limit int) (adopted bool, err error) {
	sh := r.all.shard(r.Slot)
	ran := sh.control(func() {
		if r.all.base.Disk.Failed() {
			err = disk.ErrClosed
			return
		}
		a := &adoption{sh: sh, rows: r, limit: limit}
		task := &Task{Slot: r.Slot, Func: a, submission: &submission{}}
		task.submission.left.Store(1)
		sh.runBatch([]*Task{task})
		adopted, err = a.adopted, task.Err
	})
	if !ran {
		err = disk.ErrClosed
	}
	return adopted && err == nil, err
}

// adoption is the txn function of adopt.
type adoption struct {
	sh      *shard
	rows    *copyRows
	limit   int
	adopted bool
}

// Run replaces the key's object with the copied rows plus the local changes made in the meantime.
func (a *adoption) Run(access *txn.Access) {
	r, sh := a.rows, a.sh
	if r.Void() {
		access.Refuse(errCleared)
		return
	}
	own := access.Raw(r.key)
	if access.Refused() != nil {
		return
	}
	if own != nil && own.Context.CoversAll(r.context) {
		a.adopted = true // the local object already covers the copy
		return
	}
	var missed []*object.Delta
	if own != nil && !r.context.CoversAll(own.Context) {
		missed = sh.missedBy(r, own.Context, a.limit)
		if missed == nil {
			return
		}
	}
	p, ok := sh.catchUp(r, missed)
	if !ok {
		return
	}
	if own != nil {
		p.Object.Birth = own.Birth // no local write is forgotten, so the actor epoch stays valid
	}
	access.Adopt(r.key, p)
	a.adopted = true
}

// missedBy returns the deltas that lead from the copy's context to one that covers until, or nil if they are unknown or
// reach limit bytes.
func (sh *shard) missedBy(r *copyRows, until causal.Context, limit int) (out []*object.Delta) {
	encoded, ok := sh.batch.Backlog.Since(r.key, r.context, until, limit)
	size := 0
	for _, b := range encoded {
		size += len(b)
	}
	if !ok || size >= limit {
		return nil
	}
	for _, b := range encoded {
		d, err := object.DecodeDelta(b)
		if err != nil {
			panic("engine: a change in the backlog that cannot be decoded: " + err.Error())
		}
		out = append(out, d)
	}
	return out
}

// catchUp applies deltas to the copied object. It reports false if one of them depends on a missing change.
func (sh *shard) catchUp(r *copyRows, missed []*object.Delta) (*batch.Key, bool) {
	p := sh.batch.Adopted(r.key, r.Generation, r.object(func(error) {}))
	for _, d := range missed {
		next, ok := object.Apply(p.Object, d)
		if !ok {
			return nil, false
		}
		p.Object = sh.batch.Keep(p, txn.Pruned(next), nil)
	}
	return p, true
}
