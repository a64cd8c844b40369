package data

import "github.com/kindredkv/kindred/resp/command"

// expiryUsage is the syntax of the options that give a TTL.
const expiryUsage = "EX <seconds>|PX <milliseconds>|EXAT <unix-time-seconds>|PXAT <unix-time-milliseconds>"

// comparisonUsage is the syntax of the conditions on a value.
const comparisonUsage = "IFEQ <value>|IFNE <value>|IFDEQ <digest>|IFDNE <digest>"

// conditionalStringSpecs returns the commands of Redis 8 and Valkey 9 that change strings under a condition, and
// DIGEST.
func conditionalStringSpecs() []command.Spec {
	const linear = "O(N) where N is the length of the value"
	return []command.Spec{
		{
			Name: "delex", Usage: "<key> [" + comparisonUsage + "]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, Since: "8.4.0", Complexity: linear,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyDelete | command.KeyVariableFlags},
			KeyFlagsOf: delExKeyFlags, Mode: changes, Run: delEx, Notify: noteRemoved,
			Summary: "Deletes a key if its value or the digest of its value meets a condition.",
		},
		{
			Name: "delifeq", Usage: "<key> <value>",
			Arity: 3, Flags: command.WriteFlag | command.Fast, Since: "9.0.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Mode:     changes, Run: delIfEq, Notify: noteRemoved,
			Summary: "Deletes a key if it has the given value.",
		},
		{
			Name: "digest", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, Since: "8.4.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess}, Mode: reads, Run: digest,
			Summary: "Returns the XXH3 hash of a string value.",
		},
		{
			Name: "increx",
			Usage: "<key> [NX|XX] [BYFLOAT <increment>|BYINT <increment>] [SATURATE] [LBOUND <lowerbound>] " +
				"[UBOUND <upperbound>] [" + expiryUsage + "|PERSIST] [ENX]",
			Arity: -2, Flags: command.WriteFlag | command.DenyOOM | command.Fast, Since: "8.8.0",
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			Mode:     changes, Run: incrEx, Notify: noteIncrEx,
			Summary: "Increments a number within bounds, and sets or removes its expiration time.",
		},
		{
			Name: "msetex", Usage: "<numkeys> (<key> <value>) ... [NX|XX] [" + expiryUsage + "|KEEPTTL]",
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM | command.MovableKeys, Since: "8.4.0",
			NumKeys: 1, KeyStep: 2, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate},
			Tips:   []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
			ModeOf: mSetExMode, Run: mSetEx, NeedsMayWait: malformedMSetEx, MayWait: failMSetEx, Notify: noteMSetEx,
			Complexity: "O(N) where N is the number of keys to set.",
			Summary:    "Sets the values of one or more keys and one expiration time for them, all at once.",
		},
	}
}
