package data

import "github.com/kindredkv/kindred/resp/command"

// Redis8StreamSpecs returns the commands on streams that came with Redis 8.
func Redis8StreamSpecs() []command.Spec {
	const (
		write  = command.WriteFlag | command.Fast
		ids    = " IDS (<numids> <id> ...)"
		linear = "O(N*G) for N IDs and G groups."
	)
	update := []command.KeyFlags{command.KeyRW | command.KeyUpdate}
	specs := []command.Spec{
		{
			Name: "xackdel", Usage: "<key> <group> " + referencePolicyUsage + ids,
			Arity: -6, Flags: write, Since: "8.2.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate | command.KeyDelete},
			Mode:     changes, Run: xAckDel, Notify: noteDeletedEntries,
			Summary: "Acknowledges entries for a consumer group and deletes them from the stream.",
		},
		{
			Name: "xcfgset", Usage: "<key> [IDMP-DURATION <seconds>] [IDMP-MAXSIZE <count>]",
			Arity: -2, Flags: write, KeyFlags: update, Since: "8.6.0", Mode: repeatable, Run: xCfgSet,
			Complexity: "O(N) with the number of messages that are remembered.",
			Summary:    "Sets for how long, and how many, messages of idempotent producers a stream remembers.",
		},
		{
			Name: "xdelex", Usage: "<key> " + referencePolicyUsage + ids,
			Arity: -5, Flags: write, Since: "8.2.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete},
			Mode:     changes, Run: xDelEx, Notify: noteDeletedEntries,
			Summary: "Deletes entries from a stream, with a policy for the groups that still refer to them.",
		},
		{
			Name: "xidmprecord", Usage: "<key> <pid> <iid> <stream-id>",
			Arity: 5, Flags: write | command.DenyOOM, KeyFlags: update, Since: "8.6.2", Complexity: "O(1)",
			Mode: repeatable, Run: xIdmpRecord,
			Summary: "Records which message of an idempotent producer an existing entry is.",
		},
		{
			Name: "xnack", Usage: "<key> <group> (SILENT|FAIL|FATAL)" + ids + " [RETRYCOUNT <count>] [FORCE]",
			Arity: -7, Flags: write, KeyFlags: update, Since: "8.8.0", Complexity: "O(1) for each ID.",
			Mode: changes, Run: xNack,
			Summary: "Releases pending entries, so that other consumers of the group can claim them at once.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatStream, "stream", "")
	}
	claiming := command.Spec{
		Name: "kindred.xreadclaim", Arity: -8, Flags: command.WriteFlag,
		KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
		Mode:     changes, Run: xReadGroupOne, Notify: noteConsumer,
		Complexity: "O(N) with the number of entries",
		Summary: "Used internally by XREADGROUP with CLAIM: delivers idle and new entries of one stream to a " +
			"consumer.",
	}
	return append(specs, claiming.WithDefaults(command.CatKeyspace|command.CatDangerous, "generic", command.Kindred))
}
