package command

import (
	"strconv"
	"strings"
	"sync"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A node that follows a Redis checkpoints its position in the stream atomically with the writes that it applies. The
// checkpoints are keys in a database that clients cannot see.

// CheckpointDatabase is that database. A node configured with all 256 databases therefore cannot follow a Redis.
const CheckpointDatabase = 255

// slotNames holds, for each slot, a short name that hashes to it.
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

// CheckpointKey returns the key of the checkpoint for a slot and a database of the followed Redis. The key is in that
// slot.
func CheckpointKey(slot object.Slot, database int) string {
	return "{" + slotNames()[slot] + "}" + strconv.Itoa(database)
}

// IsCheckpoint reports whether a key is a checkpoint. Copies of the cluster's data omit such keys.
func IsCheckpoint(database int, name string) bool {
	tag, _, ok := strings.Cut(name, "}")
	return ok && database == CheckpointDatabase && tag == "{"+slotNames()[object.SlotOf(name)]
}

// CheckpointSpec completes s as the command that sets a checkpoint, in the transaction of the writes that it covers.
func CheckpointSpec(s Spec) Spec {
	s.Name, s.Arity, s.Flags, s.KeyFlags = "mark", 3, WriteFlag, []KeyFlags{KeyOW | KeyUpdate}
	s.Complexity, s.Summary = "O(1)", "Internal: checkpoints the position in the stream of a followed Redis."
	s.Run = setCheckpoint
	return s
}

// kindred.mark name text
func setCheckpoint(c *Call) {
	e := c.Access.Edit(object.Key{DB: CheckpointDatabase, Name: string(c.Args[1])})
	kind.Set(e, append([]byte{}, c.Args[2]...), false)
	c.Reply.SimpleString("OK")
}
