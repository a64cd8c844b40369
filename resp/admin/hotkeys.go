package admin

import (
	"github.com/kindredkv/kindred/engine/usage"
	"github.com/kindredkv/kindred/resp/command"
)

func hotkeysSpec() command.Spec {
	return command.Spec{
		Name: "hotkeys", Usage: "[<count>]", Arity: -1, Flags: command.Admin | command.Stale, Group: "server", Since: command.Kindred,
		Complexity: "O(1)", Summary: "Returns the keys that this node has coordinated most commands on lately, from a sample.", MayWait: hotkeys,
		Subcommands: hotkeysSessionSpecs(),
	}
}

// defaultHotkeys is how many keys HOTKEYS returns when it is not told.
const defaultHotkeys = 20

// HOTKEYS [count] → {sample, milliseconds, uses, keys: [[key, db, reads, writes] ...]}
//
// The most used key is the first. One command of sample is looked at, and the numbers are of those, of the latest milliseconds. uses is of all keys.
func hotkeys(r *command.Request) {
	most := int64(defaultHotkeys)
	isNumber := true
	if len(r.Args) > 1 {
		most, isNumber = command.ParseInt(r.Args[1])
	}
	switch {
	case !isNumber:
		r.Fail("ERR unknown subcommand '" + command.Quoted(r.Args[1]) + "'. Try HOTKEYS HELP.")
		return
	case len(r.Args) > 2:
		r.Fail(command.ErrSyntax)
		return
	case most < 0:
		r.Fail("ERR count must not be negative")
		return
	}
	top, uses, over := r.Handler.Hot.Top(int(min(most, 1000)), r.Handler.Now().UnixMilli())
	databases := r.Handler.Cluster.Databases()
	w := r.Reply
	w.Map(4)
	writeInts(r, figure{"sample", usage.Sample}, figureOf("milliseconds", int(over.Milliseconds())), figureOf("uses", int(uses)))
	w.BulkString("keys")
	w.Array(len(top))
	for i := range top {
		u := &top[i]
		w.Array(4)
		w.BulkString(u.Key.Name)
		w.Int(int64(databases.Shown(u.Key.DB)))
		w.Int(u.Reads)
		w.Int(u.Writes)
	}
}
