package data

import (
	"cmp"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// internal returns the row of an internal command.
func internal(s command.Spec) command.Spec {
	s.Name, s.Group, s.Since = "kindred."+s.Name, "generic", command.Kindred
	s.Category = command.CatKeyspace | command.CatDangerous // they take encoded objects
	if s.NumKeys == 0 {
		s.FirstKey, s.LastKey, s.KeyStep = 1, cmp.Or(s.LastKey, 1), 1
	}
	return s
}

// InternalSpecs returns the internal commands from which others are composed.
func InternalSpecs() []command.Spec {
	return []command.Spec{
		internal(command.CheckpointSpec(command.Spec{Mode: sets})),
		internal(command.Spec{
			Name: "export", Arity: 2, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the size of the object",
			Mode:       reads, Run: exportKey,
			Summary: "Used internally by RENAME, COPY and MOVE: returns a context token " +
				"and the encoded object of a key.",
		}),
		internal(command.Spec{
			Name: "replicate", Arity: 2, Flags: command.ReadOnly, Complexity: "O(N) with the size of the value",
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Mode: reads, Run: replicate,
			Summary: "Used internally by PSYNC: returns the version and the value of a key.",
		}),
		internal(command.Spec{
			Name: "exec", Arity: -5, Flags: command.WriteFlag | command.MovableKeys | command.NoScript, NumKeys: 1,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			Complexity: "Depends on commands in the transaction", Mode: changes, Run: transaction.ExecInSlot,
			NoDryRun: true, RunsOthers: true,
			NeedsMayWait: command.Misnumbered(1), MayWait: misnumberedKeys(1),
			Summary: "EXEC of a transaction on keys of one slot.",
		}),
		internal(command.Spec{
			Name: "glance", Arity: -3, Flags: command.ReadOnly, LastKey: -2,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of keys", Mode: reads, Run: command.StampedRead,
			Summary: "Used internally by MGET, EXISTS and TOUCH: runs the command on keys of one slot, and reports " +
				"whether they have changed.",
		}),
		internal(command.Spec{
			Name: "version", Arity: 2, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO},
			Complexity: "O(1)",
			Mode:       reads, Run: transaction.KeyVersion,
			Summary: "Used internally by WATCH: returns the version of a key.",
		}),
		internal(command.Spec{
			Name: "import", Arity: -3, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the size of the object", ModeOf: importMode, Run: importKey,
			Summary: "Used internally by RENAME, COPY, MOVE and BACKUP WRITE: stores an encoded object in a key.",
		}),
		internal(command.Spec{
			Name: "forget", Arity: 3, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Complexity: "O(N) with the size of the object",
			Mode:       sets, Run: forgetKey,
			Summary: "Used internally by RENAME and MOVE: removes what a context token covers.",
		}),
		internal(command.Spec{
			Name: "move", Arity: 3, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete},
			Complexity: "O(1)",
			Mode:       changes, Run: moveHere, Summary: "Moves a key of a standalone node to another database.",
		}),
		internal(command.Spec{
			Name: "members", Arity: -2, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the number of members",
			Mode:       repeatable, Run: storeMembers,
			Summary: "Used internally by SUNIONSTORE, SINTERSTORE and SDIFFSTORE: stores a set in a key.",
		}),
		internal(command.Spec{
			Name: "scores", Arity: -2, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of members",
			Mode:       reads, Run: exportScores,
			Summary: "Used internally by ZUNION and other commands: returns the " +
				"members of a sorted set or set, with scores.",
		}),
		internal(command.Spec{
			Name: "ranked", Arity: -2, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the number of members", Mode: repeatable, Run: storeRanked,
			Summary: "Used internally by ZUNIONSTORE and other commands: stores a sorted set in a key.",
		}),
		internal(command.Spec{
			Name: "geofind", Arity: -3, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of members searched",
			Mode:       reads, Run: exportSearch,
			Summary: "Used internally by GEOSEARCHSTORE and GEORADIUS: returns what a search finds, with scores.",
		}),
		internal(command.Spec{
			Name: "geostore", Arity: -4, Flags: command.WriteFlag | command.DenyOOM, LastKey: 2,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of members searched", Mode: changes, Run: storeSearch,
			Summary: "Used internally by GEORADIUS: stores what a search finds.",
		}),
		internal(command.Spec{
			Name: "combine", Arity: -5, Flags: command.WriteFlag | command.DenyOOM | command.MovableKeys, NumKeys: 2,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Complexity: "O(N) with the number of members", ModeOf: combineMode, Run: combineScores,
			NeedsMayWait: command.Misnumbered(2), MayWait: misnumberedKeys(2),
			Summary: "Used internally by ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE: stores a combination of sorted sets.",
		}),
		internal(command.Spec{
			Name: "xlast", Arity: -2, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO},
			Complexity: "O(1)", Mode: reads, Run: xLast,
			Summary: "Used internally by XREAD and XREADGROUP: returns the last ID of a stream.",
		}),
		internal(command.Spec{
			Name: "xread", Arity: -4, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of entries",
			Mode:       reads, Run: xReadOne, Summary: "Used internally by XREAD: returns entries of one stream.",
		}),
		internal(command.Spec{
			Name: "xreadgroup", Arity: 7, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of entries", Mode: changes, Run: xReadGroupOne,
			Summary: "Used internally by XREADGROUP: delivers entries of one stream to a consumer.",
		}),
		internal(command.Spec{
			Name: "xload", Arity: 3, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyInsert},
			Complexity: "O(N) with the size of the payload", Mode: repeatable, Run: loadStreamPart,
			Summary: "Used internally by import and follow: adds the entries and groups of a payload to a stream.",
		}),
		internal(command.Spec{
			Name: "end", Arity: 3, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(1)",
			Mode:       reads, Run: endOfList,
			Summary: "Used internally by LMOVE: returns the element at an end of a list, and its position.",
		}),
		internal(command.Spec{
			Name: "push", Arity: 4, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyInsert},
			Complexity: "O(1)",
			Mode:       changes, Run: pushForMove,
			Summary: "Used internally by LMOVE: adds an element to a list, and returns its position.",
		}),
		internal(command.Spec{
			Name: "take", Arity: 3, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyDelete},
			Complexity: "O(1)",
			Mode:       changes, Run: takeFromList,
			Summary: "Used internally by LMOVE: removes the element at a position of a list.",
		}),
		internal(command.Spec{
			Name: "elements", Arity: -2, Flags: command.ReadOnly,
			KeyFlags:   []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Complexity: "O(N) with the number of elements",
			Mode:       reads, Run: exportElements,
			Summary: "Used internally by SORT: returns the elements of a list, set or sorted set.",
		}),
		internal(command.Spec{
			Name: "items", Arity: -2, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) with the number of elements", Mode: repeatable, Run: storeItems,
			Summary: "Used internally by SORT: stores a list in a key.",
		}),
		internal(command.Spec{
			Name: "count", Arity: 3, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyInsert},
			Complexity: "O(1)",
			Mode:       repeatable, Run: storeSketch,
			Summary: "Used internally by PFMERGE: merges a HyperLogLog into a key.",
		}),
		internal(command.Spec{
			Name: "expire", Arity: -2, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Complexity: "O(N) with the size of the object",
			Mode:       repeatable, Run: removeExpired, Summary: "Removes an expired key, or its expired fields.",
		}),
		internal(command.Spec{
			Name: "evict", Arity: -2, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Complexity: "O(N) with the size of the object",
			Mode:       repeatable, Run: evict, Summary: "Removes a key if the eviction policy allows it.",
		}),
		internal(command.Spec{
			Name: "clean", Arity: 2, Flags: command.WriteFlag,
			KeyFlags:   []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Complexity: "O(N) with the size of the object",
			Mode:       repeatable, Run: clean, Summary: "Removes the deadline and attributes of a deleted key.",
		}),
	}
}
