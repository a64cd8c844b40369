package kind

import (
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

// References determines which entries the groups of a stream still need, as far as this node knows: a group that
// another node creates or sets back at the same time is not among them.
type References struct {
	o      *object.Object
	names  [][]byte
	groups []*StreamGroup
	// The state of needs, for the groups that it has looked at.
	acks    [][]acks
	pending []*cursor
}

// ReferencesOf reads the groups of a stream.
func ReferencesOf(o *object.Object) *References {
	r := &References{o: o}
	for name, g := range StreamGroups(o) {
		r.names, r.groups = append(r.names, []byte(name)), append(r.groups, g)
	}
	return r
}

// Unread reports whether some group has yet to be given an ID. That includes an entry that arrived late, below the
// group's last ID.
func (r *References) Unread(id StreamID) bool {
	entry, ok := EntryOf(r.o, id)
	return r.beyond(id) ||
		ok && slices.ContainsFunc(r.groups, func(g *StreamGroup) bool { return !g.hasDelivered(&entry) })
}

// beyond reports whether an ID, and so every greater one, is above the last ID of some group.
func (r *References) beyond(id StreamID) bool {
	return slices.ContainsFunc(r.groups, func(g *StreamGroup) bool { return g.Last.Before(id) })
}

// Pending reports whether an ID is pending in some group other than the one named, which may be nil.
func (r *References) Pending(id StreamID, except []byte) bool {
	for _, name := range r.names {
		if (except == nil || string(name) != string(except)) && PendingOf(r.o, name, id) != nil {
			return true
		}
	}
	return false
}

// needs reports whether an entry is Unread or Pending. Entries must come in ascending order, and stop must follow.
func (r *References) needs(entry *StreamEntry) bool {
	for i, g := range r.groups {
		id := entry.cell.Name[1:]
		if i == len(r.pending) {
			r.acks = append(r.acks, acksOf(r.o, r.names[i]))
			r.pending = append(r.pending, newCursor(cellsFrom(r.o, withinGroup(pendingCells, r.names[i]), []byte(id))))
		}
		if !g.hasDelivered(entry) || isPending(r.acks[i], entry.ID, r.pending[i].find(string(id))) {
			return true
		}
	}
	return false
}

func (r *References) stop() {
	for _, c := range r.pending {
		c.stop()
	}
}

// Drop acknowledges entries in every group in which they are pending. edit is called only if there is something to do.
func (r *References) Drop(edit func() *object.Edit, ids []StreamID) {
	for _, name := range r.names {
		var pending []StreamID
		for _, id := range ids {
			if PendingOf(r.o, name, id) != nil {
				pending = append(pending, id)
			}
		}
		if len(pending) > 0 {
			RemovePending(edit(), name, pending...)
		}
	}
}
