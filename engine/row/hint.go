package row

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Owner is the id of a node that a hint is owed to. To the store it is a name.
type Owner string

// Hint is a copy of an object that this store keeps for nodes that were away. It is no part of what the store holds of
// the key itself: it has no leaf in the tree and no count, scans pass it by, and it has a birth of its own.
type Hint struct {
	// Debts are the owners that have not yet confirmed what the hint holds, by id. A hint without any is gone.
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

// hintFormat leads the row of a hint.
const hintFormat = 1

// AppendHint appends the row of a hint: its debts, and the row of the object.
func AppendHint(b []byte, epoch uint64, h *Hint) []byte {
	return Append(AppendDebts(b, h.Debts), epoch, h.Object)
}

// AppendDebts appends what leads the row of a hint: format, and owners with their dates.
func AppendDebts(b []byte, debts []Debt) []byte {
	b = append(b, hintFormat, byte(len(debts)))
	for _, d := range debts {
		b = append(b, byte(len(d.Owner)))
		b = append(b, d.Owner...)
		b = binary.BigEndian.AppendUint64(b, uint64(d.Since))
	}
	return b
}

// SplitHint takes the row of a hint apart: its debts and the row of its object.
func SplitHint(b []byte) (debts []Debt, row []byte, err error) {
	if len(b) < 2 || b[0] != hintFormat {
		return nil, nil, fmt.Errorf("%w: a hint of unknown format", ErrCorrupt)
	}
	n := int(b[1])
	b = b[2:]
	for range n {
		if len(b) < 1 || len(b) < 1+int(b[0])+8 {
			return nil, nil, fmt.Errorf("%w: a hint ends early", ErrCorrupt)
		}
		end := 1 + int(b[0])
		debts = append(debts, Debt{Owner(b[1:end]), int64(binary.BigEndian.Uint64(b[end:]))})
		b = b[end+8:]
	}
	return debts, b, nil
}

// ObjectIn is where the row of the object begins in that of a hint.
func ObjectIn(b []byte) int {
	_, row, _ := SplitHint(b)
	return len(b) - len(row)
}

// DecodeHint reads the row of a hint. The object shares memory with b.
func DecodeHint(b []byte, epoch uint64) (*Hint, error) {
	debts, row, err := SplitHint(b)
	if err != nil {
		return nil, err
	}
	o, err := Decode(row, epoch, nil)
	if err != nil {
		return nil, err
	}
	return &Hint{Debts: debts, Object: o}, nil
}
