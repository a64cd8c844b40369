package apply

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// adopt has the applier make the rows those of their key's object, between two batches: the backlog has all changes then. It reports
// false when this store has changed the key since the copy began by more than so many bytes of changes, or by others than the backlog has.
func (r *copyRows) adopt(most int) (adopted bool, err error) {
	sh := r.all.shard(r.Slot)
	ran := sh.control(func() {
		if r.all.base.Disk.Failed() {
			err = disk.ErrClosed
			return
		}
		a := &adoption{sh: sh, rows: r, most: most}
		task := &Task{Slot: r.Slot, Body: a, group: &group{}}
		task.group.left.Store(1)
		sh.runBatch([]*Task{task})
		adopted, err = a.adopted, task.Err
	})
	if !ran {
		err = disk.ErrClosed
	}
	return adopted && err == nil, err
}

// adoption is the body that does so.
type adoption struct {
	sh      *shard
	rows    *copyRows
	most    int
	adopted bool
}

// Run puts the rows in place of what the key has, with what was changed meanwhile.
func (a *adoption) Run(access *txn.Access) {
	r, sh := a.rows, a.sh
	if r.Void() {
		access.Refuse(errVoid)
		return
	}
	own := access.Raw(r.key)
	if access.Refused() != nil {
		return
	}
	if own != nil && own.Context.CoversAll(r.context) {
		a.adopted = true // it has all that has come
		return
	}
	var missed []*object.Delta
	if own != nil && !r.context.CoversAll(own.Context) {
		if missed = sh.missedBy(r, own.Context, a.most); missed == nil {
			return
		}
	}
	p, ok := sh.grow(r, missed)
	if !ok {
		return
	}
	if own != nil {
		p.Object.Birth = own.Birth // it forgets nothing
	}
	access.Adopt(r.key, p)
	a.adopted = true
}

// missedBy are the changes that lead from the context of a copy to a context that covers until, nil when they are too many bytes or not known.
func (sh *shard) missedBy(r *copyRows, until causal.Context, most int) (out []*object.Delta) {
	encoded, ok := sh.batch.Backlog.Since(r.key, r.context, until, most)
	size := 0
	for _, b := range encoded {
		size += len(b)
	}
	if !ok || size >= most {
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

// grow applies changes to what has come, as the applier does it to what it has. It reports false when one of them builds on something else.
func (sh *shard) grow(r *copyRows, missed []*object.Delta) (*batch.Key, bool) {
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
