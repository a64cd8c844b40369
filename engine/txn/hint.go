package txn

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// KeepHint merges another node's object into a key's hint, and adds owners to it. It reports false and keeps nothing if
// hints have reached their size limit.
func (access *Access) KeepHint(key object.Key, owners []row.Owner, o *object.Object) bool {
	own := access.Hint(key)
	if access.failed != nil {
		return false
	}
	if access.hintCapacity(key) < int64(len(key.Name)+o.Size()) {
		return false
	}
	if err := access.base.Observe(o.Context.Newest()); err != nil {
		access.fail(err)
		return false
	}
	if own == nil {
		own = &row.Hint{}
	}
	joined := Pruned(object.Join(own.Object, o))
	access.setHint(key, &row.Hint{Debts: row.Owe(own.Debts, owners, access.out.Now), Object: joined})
	return true
}

// AckHint removes an owner from a key's hint, after the owner has confirmed an object with this digest. It reports
// false and changes nothing if the hint has changed since, or is not for that owner. Removing the last owner deletes
// the hint and ends its actor epoch, so the next local write of a hint for this key starts a new one.
func (access *Access) AckHint(key object.Key, owner row.Owner, confirmed causal.Digest) bool {
	h := access.Hint(key)
	if h == nil || !h.Owes(owner) || h.Object.Context.Digest() != confirmed {
		return false
	}
	access.setHint(key, &row.Hint{Debts: row.Without(h.Debts, owner), Object: h.Object})
	return true
}

// ReassignHint replaces an owner of a key's hint, which is no longer a replica, with others.
func (access *Access) ReassignHint(key object.Key, from row.Owner, to []row.Owner) {
	h := access.Hint(key)
	if h == nil {
		return
	}
	i := slices.IndexFunc(h.Debts, func(d row.Debt) bool { return d.Owner == from })
	if i >= 0 {
		access.setHint(key,
			&row.Hint{Debts: row.Owe(row.Without(h.Debts, from), to, h.Debts[i].Since), Object: h.Object})
	}
}

// Hint returns a key's hint, or nil. The caller must not modify it.
func (access *Access) Hint(key object.Key) *row.Hint {
	for i := range access.out.Hints {
		if access.out.Hints[i].Key == key {
			return access.out.Hints[i].Hint.OrNone()
		}
	}
	h, err := access.source.Hint(key)
	if err != nil {
		access.fail(err)
		return nil
	}
	return h.OrNone()
}

func (access *Access) hintCapacity(key object.Key) int64 {
	if b := access.source.Batch(key); b != nil {
		return b.HintCapacity()
	}
	return 0
}

func (access *Access) setHint(key object.Key, h *row.Hint) {
	if access.opts.ReadOnly {
		panic("txn: a hint changed in a read-only task")
	}
	for i := range access.out.Hints {
		if access.out.Hints[i].Key == key {
			access.out.Hints[i].Hint = h
			return
		}
	}
	access.out.Hints = append(access.out.Hints, Hint{key, h})
}
