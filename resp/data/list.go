package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/resp/command"
)

// ListSpecs returns the commands on lists.
func ListSpecs() []command.Spec {
	readOnly := []command.KeyFlags{command.KeyRO}
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	insert := []command.KeyFlags{command.KeyRW | command.KeyInsert}
	remove := []command.KeyFlags{command.KeyRW | command.KeyDelete}
	take := []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete}
	const (
		each = "O(1) for each element added, so O(N) to add N elements when the command is called with multiple " +
			"arguments."
		pops = "O(N) where N is the number of elements returned"
	)
	move := func(run func(*command.Call), s command.Spec) command.Spec {
		s.Flags, s.FirstKey, s.LastKey, s.KeyStep = command.WriteFlag|command.DenyOOM, 1, 2, 1
		s.KeyFlags = []command.KeyFlags{
			command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyRW | command.KeyInsert,
		}
		s.Mode, s.Run = changes, run
		return s
	}
	specs := []command.Spec{
		{
			Name: "lindex", InPlace: true, Usage: "<key> <index>",
			Arity: 3, Flags: command.ReadOnly, KeyFlags: access, Mode: reads, Run: lIndex,
			Complexity: "O(log(N)) where N is the distance from the nearer end.",
			Summary:    "Returns an element from a list by its index.",
		},
		{
			Name: "linsert", InPlace: true, Usage: "<key> (BEFORE|AFTER) <pivot> <element>",
			Arity: 5, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: insert, Since: "2.2.0",
			Mode: changes, Run: lInsert,
			Complexity: "O(N) where N is the number of elements to traverse before seeing the pivot.",
			Summary:    "Inserts an element before or after another element in a list.",
		},
		{
			Name: "llen", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Mode: reads, Run: lLen,
			Summary: "Returns the length of a list.",
		},
		move(lMove, command.Spec{
			Name: "lmove", InPlace: true, Usage: "<source> <destination> (LEFT|RIGHT) (LEFT|RIGHT)",
			Arity: 5, Since: "6.2.0",
			Summary: "Returns an element after popping it from one list and pushing it to another. Deletes the list " +
				"if the last element was moved.",
		}),
		move(lMoveMany, command.Spec{
			Name: "lmovem", InPlace: true, Usage: "<source> <destination> (LEFT|RIGHT) (LEFT|RIGHT) " + manyMoveUsage,
			Arity: -5, Since: "8.10.0", Complexity: pops,
			Summary: "Moves up to or exactly a number of elements from one list to another, and returns them.",
		}),
		{
			Name: "lmpop", Usage: "<numkeys> <key> ... (LEFT|RIGHT) [COUNT <count>]",
			Arity: -4, Flags: command.WriteFlag | command.MovableKeys, NumKeys: 1, KeyFlags: take, Since: "7.0.0",
			Mode: changes, Run: lMPop, NeedsMayWait: command.Misnumbered(1), MayWait: misnumberedPop(listSides),
			Complexity: "O(N+M) where N is the number of provided keys and M is the number of elements returned.",
			Summary: "Returns multiple elements from a list after removing them. Deletes the list if the last " +
				"element was popped.",
		},
		{
			Name: "lpop", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, KeyFlags: take, Complexity: pops, Mode: changes,
			Run: popped(kind.Left),
			Summary: "Returns the first elements of a list after removing them. Deletes the list if the last element " +
				"was popped.",
		},
		{
			Name: "lpos", InPlace: true, Usage: "<key> <element> [RANK <rank>] [COUNT <num-matches>] [MAXLEN <len>]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "6.0.6", Mode: reads, Run: lPos,
			Complexity: "O(N) where N is the number of elements in the list.",
			Summary:    "Returns the index of matching elements in a list.",
		},
		{
			Name: "lpush", Usage: "<key> <element> ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: insert, Complexity: each,
			Mode: changes, Run: pushed(kind.Left),
			Summary: "Prepends one or more elements to a list. Creates the key if it doesn't exist.",
		},
		{
			Name: "lpushx", Usage: "<key> <element> ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: insert, Since: "2.2.0",
			Complexity: each, Mode: changes,
			Run:     pushedIfExists(kind.Left),
			Summary: "Prepends one or more elements to a list only when the list exists.",
		},
		{
			Name: "lrange", InPlace: true, Usage: "<key> <start> <stop>",
			Arity: 4, Flags: command.ReadOnly, KeyFlags: access, Mode: reads, Run: lRange,
			Complexity: "O(log(S)+N) where S is the distance from the nearer end and N is the number of elements in " +
				"the range.",
			Summary: "Returns a range of elements from a list.",
		},
		{
			Name: "lrem", InPlace: true, Usage: "<key> <count> <element>",
			Arity: 4, Flags: command.WriteFlag, KeyFlags: remove, ModeOf: lRemMode, Run: lRem,
			Complexity: "O(N) where N is the number of elements in the list.",
			Summary:    "Removes elements from a list. Deletes the list if the last element was removed.",
		},
		{
			Name: "lset", InPlace: true, Usage: "<key> <index> <element>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Mode: changes, Run: lSet,
			Complexity: "O(log(N)) where N is the distance from the nearer end.",
			Summary:    "Sets the value of an element in a list by its index.",
		},
		{
			Name: "ltrim", InPlace: true, Usage: "<key> <start> <stop>",
			Arity: 4, Flags: command.WriteFlag, KeyFlags: remove, Mode: changes, Run: lTrim,
			Complexity: "O(N) where N is the number of elements to be removed, or of those that stay when they are " +
				"fewer.",
			Summary: "Removes elements from both ends of a list. Deletes the list if all elements were trimmed.",
		},
		{
			Name: "rpop", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, KeyFlags: take, Complexity: pops, Mode: changes,
			Run: popped(kind.Right),
			Summary: "Returns and removes the last elements of a list. Deletes the list if the last element was " +
				"popped.",
		},
		move(lMove, command.Spec{
			Name: "rpoplpush", InPlace: true, Usage: "<source> <destination>",
			Arity: 3, Since: "1.2.0", Deprecated: "`LMOVE` with the `RIGHT` and `LEFT` arguments",
			DeprecatedSince: "6.2.0",
			Summary: "Returns the last element of a list after removing and pushing it to another list. " +
				"Deletes the list if the last element was popped.",
		}),
		{
			Name: "rpush", Usage: "<key> <element> ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: insert, Complexity: each,
			Mode: changes, Run: pushed(kind.Right),
			Summary: "Appends one or more elements to a list. Creates the key if it doesn't exist.",
		},
		{
			Name: "rpushx", Usage: "<key> <element> ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: insert, Since: "2.2.0",
			Complexity: each, Mode: changes,
			Run: pushedIfExists(kind.Right), Summary: "Appends an element to a list only when the list exists.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatList, "list", "1.0.0")
	}
	return specs
}
