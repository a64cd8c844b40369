package apply

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// standIn is the applier as the source of a task that stands in for owners: it runs on hints in place of objects.
type standIn shard

// Load is what is kept of a key.
func (s *standIn) Load(key object.Key) (*object.Object, error) {
	h, err := s.batch.Hint(key)
	if h == nil || err != nil {
		return nil, err
	}
	return h.Object, nil
}

// Whole is Load: the object of a hint has all its cells with it.
func (s *standIn) Whole(key object.Key) (*object.Object, error) { return s.Load(key) }

// Hint is the hint as the tasks before left it.
func (s *standIn) Hint(key object.Key) (*row.Hint, error) { return s.batch.Hint(key) }

// Batch is that of all keys.
func (s *standIn) Batch(object.Key) *batch.Batch { return s.batch }

// takeHints makes the hints that a task changed part of the batch. What a task that stands in for owners edited becomes a
// hint owed to them; what it only merged, to read it, is not kept.
func (sh *shard) takeHints(t *Task, out *txn.Outcome) {
	for _, h := range out.Hints {
		sh.batch.PutHint(h.Key, h.Hint)
	}
	if t.StandsFor == nil {
		return
	}
	for i := range out.Edits {
		e := &out.Edits[i]
		o := e.Result(sh.all.base, sh.batch)
		var debts []row.Debt
		if h, _ := sh.batch.Hint(e.Key); h != nil { // it was found before
			debts = h.Debts
		}
		k := sh.batch.PutHint(e.Key, &row.Hint{Debts: row.Owe(debts, t.StandsFor, out.Now), Object: o})
		k.Record = cache.NewRecord(e.Key, o.Context.Digest(), row.Append(nil, sh.all.base.Disk.Epoch(), o))
		c := txn.Change{Key: e.Key}
		c.Await(k)
		t.Changes = append(t.Changes, c)
	}
}
