package kind

import (
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

// HasMember reports whether a set has a member. A nil object is a missing key.
func HasMember(o *object.Object, member []byte) bool { return has(o, object.Set, member) }

// AddMember adds a member to a set, and reports whether it is new. A present member is written again: an addition wins
// over a concurrent removal.
func AddMember(e *object.Edit, member []byte) bool {
	name := editedName(e, object.Set, member)
	added := e.Cell(name) == nil
	if added {
		noteInserted(e, object.Set, member)
	}
	e.Put(name, nil)
	return added
}

// KeepMemberOrder is called before a set is filled with members that have an order already, as by COPY and RESTORE.
// Unless all are integers, it adds leading integers to the insertion list too, since they would otherwise be sorted.
func KeepMemberOrder(e *object.Edit, members [][]byte) {
	if len(members) <= MaxListpack && slices.ContainsFunc(members, func(m []byte) bool { return !isInteger(m) }) {
		e.Put(setOrderCell, slices.Clone(insertionList(e.Cell(setOrderCell))))
	}
}

func copyMembers(e *object.Edit, o *object.Object) {
	if o.Count(object.Set) > MaxListpack {
		for el := range Elements(o, object.Set, 0) {
			AddMember(e, []byte(el.Name))
		}
		return
	}
	var members [][]byte
	for el := range All(o, object.Set) {
		members = append(members, []byte(el.Name))
	}
	KeepMemberOrder(e, members)
	for _, member := range members {
		AddMember(e, member)
	}
}

// MemberCell names the cell of a member of a set, which has no payload.
func MemberCell(member string) object.CellName { return elementName(object.Set, []byte(member)) }

// RemoveMember removes a member from a set and reports whether it existed.
func RemoveMember(e *object.Edit, member []byte) bool {
	name := editedName(e, object.Set, member)
	if e.Cell(name) == nil {
		return false
	}
	noteRemoved(e, object.Set, member)
	e.Remove(name)
	return true
}
