package apply

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// hintSource is the txn.Source of a fallback task, which runs on hints instead of objects.
type hintSource shard

// Load returns the object in a key's hint.
func (s *hintSource) Load(key object.Key) (*object.Object, error) {
	h, err := s.batch.Hint(key)
	if h == nil || err != nil {
		return nil, err
	}
	return h.Object, nil
}

// Whole is Load: a hint has all its cells inline.
func (s *hintSource) Whole(key object.Key) (*object.Object, error) { return s.Load(key) }

// Hint returns the hint as earlier tasks left it.
func (s *hintSource) Hint(key object.Key) (*row.Hint, error) { return s.batch.Hint(key) }

// Batch returns the shard's batch.
func (s *hintSource) Batch(object.Key) *batch.Batch { return s.batch }

// addHints adds the hints that a task changed to the batch. The edits of a fallback task become hints for its owners;
// what it only merged in order to read is discarded.
func (sh *shard) addHints(t *Task, out *txn.Outcome) {
	for _, h := range out.Hints {
		sh.batch.PutHint(h.Key, h.Hint)
	}
	if t.FallbackFor == nil {
		return
	}
	for i := range out.Edits {
		e := &out.Edits[i]
		o := e.Result(sh.all.base, sh.batch)
		var debts []row.Debt
		if h, _ := sh.batch.Hint(e.Key); h != nil { // already loaded, so this cannot fail
			debts = h.Debts
		}
		k := sh.batch.PutHint(e.Key, &row.Hint{Debts: row.Owe(debts, t.FallbackFor, out.Now), Object: o})
		k.Record = cache.NewRecord(e.Key, o.Context.Digest(), row.Append(nil, sh.all.base.Disk.Epoch(), o))
		c := txn.Change{Key: e.Key}
		c.Bind(k)
		t.Changes = append(t.Changes, c)
	}
}
