package data

import "github.com/kindredkv/kindred/resp/command"

// SetSpecs returns the commands on sets.
func SetSpecs() []command.Spec {
	readOnly := []command.KeyFlags{command.KeyRO}
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	unordered := []string{"nondeterministic_output_order"}
	random := []string{"nondeterministic_output"}
	const (
		total = "O(N) where N is the total number of elements in all given sets."
		least = "O(N) where N is the total number of elements in all given sets; in one slot O(N*M) where N is the " +
			"cardinality of the smallest set and M is the number of sets."
	)
	combine := func(name, complexity, summary string, how combination) command.Spec {
		return command.Spec{
			Name: name, Arity: -2, Flags: command.ReadOnly, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags: access, Tips: unordered,
			Complexity: complexity, Mode: reads, Run: combined(how), Summary: summary,
		}
	}
	store := func(name, complexity, summary string, how combination, target command.KeyFlags) command.Spec {
		return command.Spec{
			Name: name, Arity: -3, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags:   []command.KeyFlags{target | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Complexity: complexity, ModeOf: storeMode,
			Run: combinedInto(how), Summary: summary,
		}
	}
	size := func(name, since, summary string, run func(*command.Call)) command.Spec {
		return command.Spec{
			Name: name, Arity: -3, Flags: command.ReadOnly | command.MovableKeys, NumKeys: 1, KeyFlags: access,
			Since: since, Complexity: total, Summary: summary,
			Mode: reads, Run: run, NeedsMayWait: command.Misnumbered(1), MayWait: misnumberedSets,
		}
	}
	specs := []command.Spec{
		combine("sdiff", total, "Returns the difference of multiple sets.", difference).WithUsage("<key> ..."),
		combine("sinter", least, "Returns the intersect of multiple sets.", intersection).WithUsage("<key> ..."),
		combine("sunion", total, "Returns the union of multiple sets.", union).WithUsage("<key> ..."),
		store("sdiffstore", total, "Stores the difference of multiple sets in a key.",
			difference, command.KeyOW).WithUsage("<destination> <key> ..."),
		store("sinterstore", least, "Stores the intersect of multiple sets in a key.",
			intersection, command.KeyRW).WithUsage("<destination> <key> ..."),
		store("sunionstore", total, "Stores the union of multiple sets in a key.",
			union, command.KeyOW).WithUsage("<destination> <key> ..."),
		{
			Name: "sadd", Usage: "<key> <member> ...", Element: 2,
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Mode: repeatable, Run: sAdd,
			Complexity: "O(1) for each element added, so O(N) to add N elements.",
			Summary:    "Adds one or more members to a set. Creates the key if it doesn't exist.",
		},
		{
			Name: "scard", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Mode: reads, Run: sCard,
			Summary: "Returns the number of members in a set.",
		},
		size("sdiffcard", "8.10.0", "Returns the number of members of the difference of multiple sets.",
			combinedCount(difference, false)).WithUsage("<numkeys> <key> ... [LIMIT <limit>]"),
		size("sintercard", "7.0.0", "Returns the number of members of the intersect of multiple sets.",
			combinedCount(intersection, false)).WithUsage("<numkeys> <key> ... [LIMIT <limit>]"),
		size("sunioncard", "8.10.0", "Returns the number of members of the union of multiple sets.",
			combinedCount(unsortedUnion, true)).WithUsage("<numkeys> <key> ... [APPROX] [LIMIT <limit>]"),
		{
			Name: "sismember", Usage: "<key> <member> [XX]", Element: 2,
			Arity: -3, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Mode: reads, Run: sIsMember,
			Summary: "Determines whether a member belongs to a set.",
		},
		{
			Name: "smembers", InPlace: true, Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly, KeyFlags: access, Tips: unordered, Mode: reads, Run: sMembers,
			Complexity: "O(N) where N is the set cardinality.", Summary: "Returns all members of a set.",
		},
		{
			Name: "smismember", Usage: "<key> <member> ...", Element: 2,
			Arity: -3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "6.2.0",
			Mode: readsCells, Run: sMIsMember,
			Complexity: "O(N) where N is the number of elements being checked for membership",
			Summary:    "Determines whether multiple members belong to a set.",
		},
		{
			Name: "smove", Usage: "<source> <destination> <member>",
			Arity: 4, Flags: command.WriteFlag | command.Fast, FirstKey: 1, LastKey: 2, KeyStep: 1,
			Mode: changes, Run: sMove,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyRW | command.KeyInsert,
			}, Summary: "Moves a member from one set to another.",
		},
		{
			Name: "spop", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete},
			Tips:     random, Mode: changes,
			Run: sPop, Complexity: "O(log N) for each of the popped members",
			Summary: "Returns one or more random members from a set after removing them. Deletes the set if the last " +
				"member was popped.",
		},
		{
			Name: "srandmember", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Tips: random, Mode: reads, Run: sRandMember,
			Complexity: "O(log N) for each of the returned members",
			Summary:    "Gets one or multiple random members from a set.",
		},
		{
			Name: "srem", Usage: "<key> <member> ...", Element: 2,
			Arity: -3, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete}, Mode: repeatable, Run: sRem,
			Complexity: "O(N) where N is the number of members to be removed.",
			Summary:    "Removes one or more members from a set. Deletes the set if the last member was removed.",
		},
		{
			Name: "sscan", Usage: "<key> <cursor> [MATCH <pattern>] [COUNT <count>]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "2.8.0", Tips: random, Mode: reads, Run: sScan,
			Complexity: "O(1) for every call. O(N) for a complete iteration.",
			Summary:    "Iterates over members of a set.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatSet, "set", "1.0.0")
	}
	return specs
}
