package data

import "github.com/kindredkv/kindred/resp/command"

// StreamSpecs returns the commands on streams.
func StreamSpecs() []command.Spec {
	specs := []command.Spec{
		{
			Name: "xack", Usage: "<key> <group> <id> ...",
			Arity: -4, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Mode: repeatable, Run: xAck,
			Complexity: "O(1) for each ID.",
			Summary:    "Acknowledges pending entries of a consumer group. Returns how many were pending.",
		},
		{
			Name: "xadd",
			Usage: "<key> [NOMKSTREAM] " + referencePolicyUsage + " [IDMPAUTO <pid>|IDMP (<pid> <iid>)] " +
				"[(MAXLEN|MINID) [=|~] <threshold> [LIMIT <count>]] (*|<id>) (<field> <value>) ...",
			Arity: -5, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Tips:     []string{"nondeterministic_output"}, Mode: changes, Run: xAdd,
			Complexity: "O(1), and O(N) with the number of entries that are trimmed.",
			Summary: "Adds an entry to a stream, creating it if needed, and optionally trims it. Returns the " +
				"entry's ID.",
		},
		{
			Name: "xautoclaim", Usage: "<key> <group> <consumer> <min-idle-time> <start> [COUNT <count>] [JUSTID]",
			Arity: -6, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete}, Since: "6.2.0",
			Tips: []string{"nondeterministic_output"}, Mode: changes, Run: xAutoClaim,
			Complexity: "O(N) with the number of pending entries that are looked at, ten times COUNT at most.",
			Summary:    "Transfers idle pending entries to a consumer, starting at an ID.",
		},
		{
			Name: "xclaim", Usage: "<key> <group> <consumer> <min-idle-time> <id> ... [IDLE <ms>] [TIME " +
				"<unix-time-milliseconds>] [RETRYCOUNT <count>] [FORCE] [JUSTID] [LASTID <id>]",
			Arity: -6, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Tips:     []string{"nondeterministic_output"}, Mode: changes, Run: xClaim,
			Complexity: "O(N) with the number of IDs.",
			Summary:    "Transfers pending entries to a consumer. Returns them.",
		},
		{
			Name: "xdel", Usage: "<key> <id> ...",
			Arity: -3, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete}, Mode: repeatable, Run: xDel,
			Complexity: "O(1) for each ID.",
			Summary:    "Removes entries from a stream. Returns how many were removed.",
		},
		xGroupSpec(),
		xInfoSpec(),
		{
			Name: "xlen", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: []command.KeyFlags{command.KeyRO},
			Mode: reads, Run: xLen,
			Complexity: "O(1)", Summary: "Returns the number of entries of a stream.",
		},
		{
			Name: "xpending", Usage: "<key> <group> [[IDLE <min-idle-time>] <start> <end> <count> [<consumer>]]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Tips: []string{"nondeterministic_output"},
			Mode: reads, Run: xPending,
			Complexity: "O(N) with the number of consumers, or of the pending entries that are looked at.",
			Summary:    "Returns a summary of what is pending in a consumer group, or pending entries.",
		},
		{
			Name: "xrange", InPlace: true, Usage: "<key> <start> <end> [COUNT <count>]",
			Arity: -4, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Mode: reads, Run: xRange,
			Complexity: "O(N) with the number of entries returned.",
			Summary:    "Returns the entries of a stream between two IDs.",
		},
		{
			Name: "xread", Usage: streamReadUsage + " STREAMS (<key> ... <id> ...)",
			Arity: -4, Flags: command.ReadOnly | command.Blocking | command.MovableKeys, Keyword: "streams",
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			MayWait:  xRead, Immediate: immediateRead(false),
			Complexity: "O(N) with the number of entries returned.",
			Summary:    "Returns entries of one or more streams after given IDs, optionally blocking.",
		},
		{
			Name: "xreadgroup",
			Usage: "GROUP (<group> <consumer>) " + streamReadUsage + " [CLAIM <min-idle-time>] " +
				"[NOACK] STREAMS (<key> ... <id> ...)",
			Arity: -7, Flags: command.WriteFlag | command.Blocking | command.MovableKeys, Keyword: "streams",
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, MayWait: xReadGroup,
			Immediate:  immediateRead(true),
			Complexity: "O(N) with the number of entries returned.",
			Summary:    "Delivers new or pending entries of streams to a consumer of a group, optionally blocking.",
		},
		{
			Name: "xrevrange", InPlace: true, Usage: "<key> <end> <start> [COUNT <count>]",
			Arity: -4, Flags: command.ReadOnly, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Mode: reads, Run: xRevRange,
			Complexity: "O(N) with the number of entries returned.",
			Summary:    "Returns the entries of a stream between two IDs, in reverse order.",
		},
		{
			Name: "xsetid", Usage: "<key> <last-id> [ENTRIESADDED <entries-added>] [MAXDELETEDID <max-deleted-id>]",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Mode: repeatable, Run: xSetID,
			Complexity: "O(1)", Summary: "Sets the last ID of a stream, and its counts.",
		},
		{
			Name:  "xtrim",
			Usage: "<key> ((MAXLEN|MINID) [=|~] <threshold> [LIMIT <count>] " + referencePolicyUsage + ")",
			Arity: -4, Flags: command.WriteFlag, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
			Tips: []string{"nondeterministic_output"},
			Mode: repeatable, Run: xTrim, Complexity: "O(N) with the number of entries removed.",
			Summary: "Removes entries from the beginning of a stream. Returns how many.",
		},
	}
	for i := range specs {
		s := &specs[i]
		s.Category, s.Group = command.CatStream, "stream"
		if s.FirstKey == 0 && s.Keyword == "" && s.Subcommands == nil {
			s.FirstKey, s.LastKey, s.KeyStep = 1, 1, 1
		}
		if s.Subcommands != nil {
			s.Category = 0
		}
		if s.Since == "" {
			s.Since = "5.0.0"
		}
	}
	return specs
}

// xGroupSpec is XGROUP.
func xGroupSpec() command.Spec {
	sub := func(s command.Spec) command.Spec {
		s.Flags |= command.WriteFlag
		s.Category, s.Group = command.CatStream, "stream"
		s.FirstKey, s.LastKey, s.KeyStep = 2, 2, 1
		if s.Since == "" {
			s.Since = "5.0.0"
		}
		return s
	}
	return command.Spec{
		Name: "xgroup", Arity: -2, Complexity: "Depends on subcommand.",
		Summary: "Creates and changes consumer groups.",
		Subcommands: []command.Spec{
			sub(command.Spec{
				Name: "create", Arity: -5, Flags: command.DenyOOM,
				KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert},
				Mode:     changes, Run: xGroupCreate,
				Usage: "<key> <groupname> (<id>|$) [MKSTREAM] [ENTRIESREAD <entries-read>]", Complexity: "O(1)",
				Summary: "Creates a consumer group.",
			}),
			sub(command.Spec{
				Name: "createconsumer", Arity: 5, Flags: command.DenyOOM,
				KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert},
				Since:    "6.2.0", Mode: repeatable,
				Run: xGroupCreateConsumer, Usage: "<key> <groupname> <consumer>", Complexity: "O(1)",
				Summary: "Creates a consumer in a group.",
			}),
			sub(command.Spec{
				Name: "delconsumer", Arity: 5,
				KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
				Mode:     repeatable, Run: xGroupDelConsumer,
				Usage:      "<key> <groupname> <consumer>",
				Complexity: "O(N) with the number of the consumer's pending entries.",
				Summary:    "Removes a consumer from a group, with its pending entries. Returns their number.",
			}),
			sub(command.Spec{
				Name: "destroy", Arity: 4,
				KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
				Mode:     repeatable, Run: xGroupDestroy,
				Usage: "<key> <groupname>", Summary: "Removes a consumer group.",
				Complexity: "O(N) with the number of entries pending in the group.",
			}),
			sub(command.Spec{
				Name: "setid", Arity: -5,
				KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
				Mode:     repeatable, Run: xGroupSetID,
				Usage: "<key> <groupname> (<id>|$) [ENTRIESREAD <entries-read>]", Complexity: "O(1)",
				Summary: "Sets the last delivered ID of a consumer group.",
			}),
			command.HelpSpec("5.0.0", "stream", command.CatStream),
		},
	}
}

// xInfoSpec is XINFO.
func xInfoSpec() command.Spec {
	sub := func(s command.Spec) command.Spec {
		s.Flags, s.Category, s.Group, s.Since, s.Mode = command.ReadOnly, command.CatStream, "stream", "5.0.0", Looks
		s.FirstKey, s.LastKey, s.KeyStep, s.KeyFlags = 2, 2, 1, []command.KeyFlags{command.KeyRO | command.KeyAccess}
		return s
	}
	consumers := command.Spec{
		Name: "consumers", Arity: 4, Tips: []string{"nondeterministic_output"}, Run: xInfoConsumers,
		Usage:      "<key> <groupname>",
		Complexity: "O(N) with the number of consumers.",
		Summary:    "Returns the consumers of a group.",
	}
	return command.Spec{
		Name: "xinfo", Arity: -2, Complexity: "Depends on subcommand.",
		Summary: "Returns information about streams and their groups.",
		Subcommands: []command.Spec{
			sub(consumers),
			sub(command.Spec{
				Name: "groups", Arity: 3, Run: xInfoGroups, Usage: "<key>",
				Summary:    "Returns the consumer groups of a stream.",
				Complexity: "O(N) with the number of groups and consumers.",
			}),
			sub(command.Spec{
				Name: "stream", Arity: -3, Run: xInfoStream, Usage: "<key> [FULL [COUNT <count>]]",
				Complexity: "O(1); O(N) with the number of entries and consumers shown with FULL.",
				Summary:    "Returns information about a stream.",
			}),
			command.HelpSpec("5.0.0", "stream", command.CatStream),
		},
	}
}
