package data

import (
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// ZsetSpecs returns the commands on sorted sets.
func ZsetSpecs() []command.Spec {
	return slices.Concat(zsetMemberSpecs(), zsetRangeSpecs(), zsetMoveSpecs())
}

// zsetMemberSpecs returns the commands on members, on single sorted sets and on several.
func zsetMemberSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	pops := []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete}
	combine := func(name, complexity, summary string, how merger) command.Spec {
		return command.Spec{
			Name: name, Arity: -3, Flags: command.ReadOnly | command.MovableKeys, NumKeys: 1, KeyFlags: access,
			Since: "6.2.0", Complexity: complexity,
			Mode: reads, Run: merged(how), NeedsMayWait: command.Misnumbered(1),
			MayWait: misnumberedKeys(1), Summary: summary,
		}
	}
	store := func(name, since, complexity, summary string, how merger) command.Spec {
		return command.Spec{
			Name: name, Arity: -4, Flags: command.WriteFlag | command.DenyOOM | command.MovableKeys, FirstKey: 1,
			LastKey: 1, KeyStep: 1, NumKeys: 2, Since: since,
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Complexity: complexity, MayWait: mergedInto(how), Summary: summary,
		}
	}
	const (
		union = "O(N)+O(M*log(M)) where N is the sum of the sizes of all sorted sets and M the number of elements in " +
			"the result."
		inter = "O(N*K)+O(M*log(M)) where N is the size of the smallest of K sorted sets and M the number of " +
			"elements in the result."
		diff = "O(L*K+M*log(M)) where L is the size of the first of K sorted sets and M the number of elements in " +
			"the result."
		pop = "O(log(N)*M) where N is the number of elements in the sorted set, and M the number of elements popped."

		weighted = "<numkeys> <key> ... [WEIGHTS <weight> ...] [AGGREGATE (SUM|MIN|MAX|COUNT)]"
	)
	specs := []command.Spec{
		combine("zdiff", diff, "Returns the difference between multiple sorted sets.", mergeDiff).
			WithUsage("<numkeys> <key> ... [WITHSCORES]"),
		combine("zinter", inter, "Returns the intersect of multiple sorted sets.", mergeInter).
			WithUsage(weighted + " [WITHSCORES]"),
		combine("zunion", union, "Returns the union of multiple sorted sets.", mergeUnion).
			WithUsage(weighted + " [WITHSCORES]"),
		store("zdiffstore", "6.2.0", diff, "Stores the difference of multiple sorted sets in a key.", mergeDiff).
			WithUsage("<destination> <numkeys> <key> ..."),
		store("zinterstore", "2.0.0", inter, "Stores the intersect of multiple sorted sets in a key.", mergeInter).
			WithUsage("<destination> " + weighted),
		store("zunionstore", "2.0.0", union, "Stores the union of multiple sorted sets in a key.", mergeUnion).
			WithUsage("<destination> " + weighted),
		{
			Name: "zadd", Usage: "<key> [NX|XX] [GT|LT] [CH] [INCR] (<score> <member>) ...", Element: -1,
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Since: "1.2.0", ModeOf: zAddMode,
			Run:        zAdd,
			Complexity: "O(log(N)) for each item added, where N is the number of elements in the sorted set.",
			Summary: "Adds one or more members to a sorted set, or updates their scores. Creates the key if it " +
				"doesn't exist.",
		},
		{
			Name: "zcard", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: []command.KeyFlags{command.KeyRO},
			Since: "1.2.0", Complexity: "O(1)", Mode: reads,
			Run: zCard, Summary: "Returns the number of members in a sorted set.",
		},
		{
			Name: "zincrby", Usage: "<key> <increment> <member>", Element: 3,
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate}, Since: "1.2.0",
			Complexity: "O(log(N)) where N is the number of elements in the sorted set.", Mode: changes, Run: zIncrBy,
			Summary: "Increments the score of a member in a sorted set.",
		},
		{
			Name: "zintercard", Usage: "<numkeys> <key> ... [LIMIT <limit>]",
			Arity: -3, Flags: command.ReadOnly | command.MovableKeys, NumKeys: 1, KeyFlags: access, Since: "7.0.0",
			Complexity: "O(N*K) where N is the size of the smallest of K sorted sets.",
			Mode:       reads, Run: zInterCard, NeedsMayWait: command.Misnumbered(1), MayWait: misnumberedKeys(1),
			Summary: "Returns the number of members of the intersect of multiple sorted sets.",
		},
		{
			Name: "zmpop", Usage: "<numkeys> <key> ... (MIN|MAX) [COUNT <count>]",
			Arity: -4, Flags: command.WriteFlag | command.MovableKeys, NumKeys: 1, KeyFlags: pops, Since: "7.0.0",
			Complexity: "O(K) + O(M*log(N)) where K is the number of keys, N the number of elements in the sorted " +
				"set, and M of those popped.",
			Mode: changes, Run: zMPop, NeedsMayWait: command.Misnumbered(1), MayWait: misnumberedPop(scoreSides),
			Summary: "Returns the highest- or lowest-scoring members of the first of some sorted sets that is not " +
				"empty after removing them.",
		},
		{
			Name: "zmscore", Usage: "<key> <member> ...", Element: 2,
			Arity: -3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "6.2.0",
			Mode: readsCells, Run: zMScore,
			Complexity: "O(N) where N is the number of members being requested.",
			Summary:    "Returns the score of one or more members in a sorted set.",
		},
		{
			Name: "zpopmax", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, KeyFlags: pops, Since: "5.0.0",
			Mode: changes, Run: zPopMax,
			Complexity: pop,
			Summary: "Returns the highest-scoring members from a sorted set after removing them. Deletes it if " +
				"the last member was popped.",
		},
		{
			Name: "zpopmin", Usage: "<key> [<count>]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, KeyFlags: pops, Since: "5.0.0",
			Mode: changes, Run: zPopMin,
			Complexity: pop,
			Summary: "Returns the lowest-scoring members from a sorted set after removing them. Deletes it if the " +
				"last member was popped.",
		},
		{
			Name: "zrandmember", Usage: "<key> [<count> [WITHSCORES]]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: "6.2.0",
			Tips:       []string{"nondeterministic_output"},
			Complexity: "O(log N) for each of the returned members", Mode: reads, Run: zRandMember,
			Summary: "Returns one or more random members from a sorted set.",
		},
		{
			Name: "zrem", Usage: "<key> <member> ...", Element: 2,
			Arity: -3, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
			Since:    "1.2.0", Mode: repeatable, Run: zRem,
			Complexity: "O(M*log(N)) where N is the number of elements in the sorted set and M of those to be removed.",
			Summary: "Removes one or more members from a sorted set. Deletes the sorted set if all members were " +
				"removed.",
		},
		{
			Name: "zscan", Usage: "<key> <cursor> [MATCH <pattern>] [COUNT <count>] [NOSCORES]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "2.8.0",
			Tips: []string{"nondeterministic_output"}, Mode: reads,
			Run: zScan, Complexity: "O(1) for every call. O(N) for a complete iteration.",
			Summary: "Iterates over members and scores of a sorted set.",
		},
		{
			Name: "zscore", Usage: "<key> <member>", Element: 2,
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "1.2.0", Complexity: "O(1)",
			Mode: reads, Run: zScore,
			Summary: "Returns the score of a member in a sorted set.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatSortedSet, "sorted-set", "")
	}
	return specs
}

// zsetRangeSpecs returns the commands on ranks and on ranges of a sorted set.
func zsetRangeSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	const (
		part  = "O(log(N)+M) where N is the number of elements in the sorted set and M of those returned."
		log   = "O(log(N)) with N being the number of elements in the sorted set."
		since = "6.2.0"
	)
	query := func(name, first, instead, summary string, is rangeKind) command.Spec {
		s := command.Spec{
			Name: name, Arity: -4, Flags: command.ReadOnly, KeyFlags: access, Since: first, Complexity: part,
			Mode: reads, InPlace: true, Run: zRange(is), Summary: summary,
		}
		if instead != "" {
			s.Deprecated, s.DeprecatedSince = instead, since
		}
		return s
	}
	number := func(name, first, summary string, run func(*command.Call)) command.Spec {
		return command.Spec{
			Name: name, Arity: 4, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: first,
			Complexity: log, Mode: reads, Run: run, Summary: summary,
		}
	}
	rank := func(name, summary string, reverse bool) command.Spec {
		return command.Spec{
			Name: name, Arity: -3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "2.0.0",
			Complexity: log, Mode: reads, Run: zRank(reverse),
			Element: 2, Summary: summary,
		}
	}
	remove := func(name, first, summary string, run func(*command.Call)) command.Spec {
		return command.Spec{
			Name: name, Arity: 4, Flags: command.WriteFlag, InPlace: true,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
			Since:    first, Mode: changes, Run: run, Summary: summary,
			Complexity: "O(log(N)+M*log(N)) where N is the number of elements in the sorted set and M of those " +
				"removed.",
		}
	}
	specs := []command.Spec{
		number("zcount", "2.0.0", "Returns the count of members in a sorted set that have scores within a range.",
			zCount).WithUsage("<key> <min> <max>"),
		number("zlexcount", "2.8.9", "Returns the number of members in a sorted set within a lexicographical range.",
			zLexCount).WithUsage("<key> <min> <max>"),
		query("zrange", "1.2.0", "", "Returns members in a sorted set within a range of indexes.",
			rangeKind{free: true}).
			WithUsage("<key> <start> <stop> [BYSCORE|BYLEX] [REV] [LIMIT (<offset> <count>)] [WITHSCORES] [XX]"),
		query("zrangebylex", "2.8.9", "`ZRANGE` with the `BYLEX` argument",
			"Returns members in a sorted set within a lexicographical range.",
			rangeKind{by: byMember}).WithUsage("<key> <min> <max> [LIMIT (<offset> <count>)] [XX]"),
		query("zrangebyscore", "1.0.5", "`ZRANGE` with the `BYSCORE` argument",
			"Returns members in a sorted set within a range of scores.",
			rangeKind{by: byScore}).WithUsage("<key> <min> <max> [WITHSCORES] [LIMIT (<offset> <count>)] [XX]"),
		query("zrevrange", "1.2.0", "`ZRANGE` with the `REV` argument",
			"Returns members in a sorted set within a range of indexes in reverse order.",
			rangeKind{by: byRank, reverse: true}).WithUsage("<key> <start> <stop> [WITHSCORES] [XX]"),
		query("zrevrangebylex", "2.8.9", "`ZRANGE` with the `REV` and `BYLEX` arguments",
			"Returns members in a sorted set within a lexicographical range in reverse order.", rangeKind{
				by: byMember, reverse: true,
			}).WithUsage("<key> <max> <min> [LIMIT (<offset> <count>)] [XX]"),
		query("zrevrangebyscore", "2.2.0", "`ZRANGE` with the `REV` and `BYSCORE` arguments",
			"Returns members in a sorted set within a range of scores in reverse order.", rangeKind{
				by: byScore, reverse: true,
			}).WithUsage("<key> <max> <min> [WITHSCORES] [LIMIT (<offset> <count>)] [XX]"),
		rank("zrank", "Returns the index of a member in a sorted set ordered by ascending scores.", false).
			WithUsage("<key> <member> [WITHSCORE]"),
		rank("zrevrank", "Returns the index of a member in a sorted set ordered by descending scores.", true).
			WithUsage("<key> <member> [WITHSCORE]"),
		remove("zremrangebylex", "2.8.9",
			"Removes members in a sorted set within a lexicographical range. Deletes it if all were removed.",
			zRemRangeByLex).WithUsage("<key> <min> <max>"),
		remove("zremrangebyrank", "2.0.0",
			"Removes members in a sorted set within a range of indexes. Deletes it if all were removed.",
			zRemRangeByRank).WithUsage("<key> <start> <stop>"),
		remove("zremrangebyscore", "1.2.0",
			"Removes members in a sorted set within a range of scores. Deletes it if all were removed.",
			zRemRangeByScore).WithUsage("<key> <min> <max>"),
		{
			Name: "zrangestore", Usage: "<dst> <src> <min> <max> [BYSCORE|BYLEX] [REV] [LIMIT (<offset> <count>)]",
			Arity: -5, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: 2, KeyStep: 1, Since: since,
			KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			ModeOf:   zRangeStoreMode, Run: zRangeStore,
			Complexity: "O(log(N)+M) where N is the number of elements in the sorted set and M of those stored.",
			Summary:    "Stores a range of members from sorted set in a key.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatSortedSet, "sorted-set", "")
	}
	return specs
}
