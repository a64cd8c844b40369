package command

import (
	"strconv"
	"strings"
	"sync"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A node that follows a Redis notes how far it has come, together with what it does: see package apply. The notes are
// keys of a database that clients do not see.

// MarksDatabase is that database. Clients know up to 256, so a node that has all of them follows none.
const MarksDatabase = 255

// slotNames has a short name for each slot, that is in it.
var slotNames = sync.OnceValue(func() *[object.Slots]string {
	var names [object.Slots]string
	for n, found := 0, 0; found < len(names); n++ {
		name := strconv.Itoa(n)
		if slot := object.SlotOf(name); names[slot] == "" {
			names[slot] = name
			found++
		}
	}
	return &names
})

// MarkName is the key of the mark about the keys of a slot in a database, as the followed Redis numbers it. It is in
// the same slot.
func MarkName(slot object.Slot, database int) string {
	return "{" + slotNames()[slot] + "}" + strconv.Itoa(database)
}

// IsMark reports whether a key of a database is a mark. A copy of the cluster's keys does without.
func IsMark(database int, name string) bool {
	tag, _, ok := strings.Cut(name, "}")
	return ok && database == MarksDatabase && tag == "{"+slotNames()[object.SlotOf(name)]
}

// MarkSpec is the command that sets a mark in the transaction of what it is about.
func MarkSpec(s Spec) Spec {
	s.Name, s.Arity, s.Flags, s.KeyFlags = "mark", 3, WriteFlag, []KeyFlags{KeyOW | KeyUpdate}
	s.Complexity, s.Summary, s.Run = "O(1)", "A step of following a Redis: notes how far its stream has taken effect.",
		mark
	return s
}

// kindred.mark name text
func mark(c *Call) {
	e := c.Access.Edit(object.Key{DB: MarksDatabase, Name: string(c.Args[1])})
	kind.Set(e, append([]byte{}, c.Args[2]...), false)
	c.Reply.SimpleString("OK")
}
