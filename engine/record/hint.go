package record

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Owner is the id of a node that a hint is owed to. To the store it is a name.
type Owner string

// Hint is a copy of an object that a store keeps for nodes that were down. It is separate from the store's own object
// of that key, and has its own actor epoch.
type Hint struct {
	// Debts are the owners that have not yet confirmed the hint, by id. A hint without any is deleted.
	Debts  []Debt
	Object *object.Object
}

// Debt is one node that a hint is owed to.
type Debt struct {
	Owner Owner
	// Since is the Unix millisecond of the oldest write that it is owed.
	Since int64
}

// Owes reports whether the hint is owed to the node.
func (h *Hint) Owes(owner Owner) bool {
	return slices.ContainsFunc(h.Debts, func(d Debt) bool { return d.Owner == owner })
}

// Owe adds owners to the debts. An owner that is among them already keeps the older date.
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

// Without takes an owner off the debts.
func Without(debts []Debt, owner Owner) []Debt {
	return slices.DeleteFunc(slices.Clone(debts), func(d Debt) bool { return d.Owner == owner })
}

// OrNone is the hint, nil when it is owed to nobody.
func (h *Hint) OrNone() *Hint {
	if h == nil || len(h.Debts) == 0 {
		return nil
	}
	return h
}
