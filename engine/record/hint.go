package record

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Owner is the id of a node that a hint is destined for. It is opaque to the store.
type Owner string

// Hint is a copy of an object that a store keeps for nodes that were down. It is separate from the store's own object
// of that key, and has its own actor epoch.
type Hint struct {
	// Debts are the owners that have not yet confirmed the hint, by id. A hint without any is deleted.
	Debts  []Debt
	Object *object.Object
}

// Debt is a pending delivery of a hint to one node.
type Debt struct {
	Owner Owner
	// Since is the time of the oldest write that the node misses, in Unix milliseconds.
	Since int64
}

// Owes reports whether the hint has yet to be delivered to the node.
func (h *Hint) Owes(owner Owner) bool {
	return slices.ContainsFunc(h.Debts, func(d Debt) bool { return d.Owner == owner })
}

// Owe returns debts with owners added. An owner that is already present keeps its older time.
func Owe(debts []Debt, owners []Owner, since int64) []Debt {
	out := slices.Clone(debts)
	for _, o := range owners {
		if !slices.ContainsFunc(out, func(d Debt) bool { return d.Owner == o }) {
			out = append(out, Debt{o, since})
		}
	}
	slices.SortFunc(out, func(a, b Debt) int { return strings.Compare(string(a.Owner), string(b.Owner)) })
	return out
}

// Without returns a copy of debts without an owner.
func Without(debts []Debt, owner Owner) []Debt {
	return slices.DeleteFunc(slices.Clone(debts), func(d Debt) bool { return d.Owner == owner })
}

// OrNone returns h, or nil if it has no pending deliveries.
func (h *Hint) OrNone() *Hint {
	if h == nil || len(h.Debts) == 0 {
		return nil
	}
	return h
}
