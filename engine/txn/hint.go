package txn

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

// KeepHint merges another node's object into a key's hint, and adds owners to it. It reports false and keeps nothing if
// hints have reached their size limit.
func (access *Access) KeepHint(key object.Key, owners []record.Owner, o *object.Object) bool {
	own := access.Hint(key)
	if access.failed != nil {
		return false
	}
	if access.base.DB.NearlyFull() || access.base.Hints.Room() < int64(len(key.Name)+o.Size()) {
		return false
	}
	if err := access.base.Observe(o.Context.Newest()); err != nil {
		access.fail(err)
		return false
	}
	if own == nil {
		own = &record.Hint{}
	}
	joined := access.pruned(key, object.Join(own.Object, o))
	access.setHint(key, &record.Hint{Debts: record.Owe(own.Debts, owners, access.opts.Now), Object: joined})
	return true
}

// AckHint removes an owner from a key's hint, after the owner has confirmed an object with this digest. It reports
// false and changes nothing if the hint has changed since, or is not for that owner. Removing the last owner deletes
// the hint.
func (access *Access) AckHint(key object.Key, owner record.Owner, confirmed causal.Digest) bool {
	h := access.Hint(key)
	if h == nil || !h.Owes(owner) || h.Object.Context.Digest() != confirmed {
		return false
	}
	access.setHint(key, &record.Hint{Debts: record.Without(h.Debts, owner), Object: h.Object})
	return true
}

// ReassignHint replaces an owner of a key's hint, which is no longer a replica, with others.
func (access *Access) ReassignHint(key object.Key, from record.Owner, to []record.Owner) {
	h := access.Hint(key)
	if h == nil {
		return
	}
	i := slices.IndexFunc(h.Debts, func(d record.Debt) bool { return d.Owner == from })
	if i >= 0 {
		access.setHint(key,
			&record.Hint{Debts: record.Owe(record.Without(h.Debts, from), to, h.Debts[i].Since), Object: h.Object})
	}
}

// Hint returns a key's hint, or nil. The caller must not modify it.
func (access *Access) Hint(key object.Key) *record.Hint {
	e := access.entryIn(storage.Hints, key)
	return cmp.Or(e.hint, &record.Hint{Debts: e.Header.Debts, Object: e.Object}).OrNone()
}

// debts returns the debts of a hint as the function has left them.
func (e *entry) debts() []record.Debt {
	if e.hint != nil {
		return e.hint.Debts
	}
	return e.Header.Debts
}

func (access *Access) setHint(key object.Key, h *record.Hint) {
	e := access.entryIn(storage.Hints, key)
	access.write(e)
	e.hint = h
}
