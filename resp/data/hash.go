package data

import "github.com/kindredkv/kindred/resp/command"

// HashSpecs returns the commands on hashes.
func HashSpecs() []command.Spec {
	readOnly := []command.KeyFlags{command.KeyRO}
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	update := []command.KeyFlags{command.KeyRW | command.KeyUpdate}
	unordered := []string{"nondeterministic_output_order"}
	const whole = "O(N) where N is the size of the hash."
	specs := []command.Spec{
		{
			Name: "hdel", Usage: "<key> <field> ...", Element: 2,
			Arity: -3, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyDelete}, Mode: repeatable, Run: hDel,
			Complexity: "O(N) where N is the number of fields to be removed.",
			Summary: "Deletes one or more fields and their values from a hash. Deletes the hash if no fields " +
				"remain.",
		},
		{
			Name: "hexists", Usage: "<key> <field>", Element: 2,
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Mode: reads, Run: hExists,
			Summary: "Determines whether a field exists in a hash.",
		},
		{
			Name: "hget", Usage: "<key> <field>", Element: 2,
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Mode: reads, Run: hGet,
			Summary: "Returns the value of a field in a hash.",
		},
		{
			Name: "hgetall", InPlace: true, Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly, KeyFlags: access, Tips: unordered, Complexity: whole,
			Mode: reads, Run: hGetAll,
			Summary: "Returns all fields and values in a hash.",
		},
		{
			Name: "hincrby", Usage: "<key> <field> <increment>", Element: 2,
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate}, Mode: changes,
			Run: hIncrBy,
			Summary: "Increments the integer value of a field in a hash by a number. Uses 0 as initial " +
				"value if the field doesn't exist.",
		},
		{
			Name: "hincrbyfloat", Usage: "<key> <field> <increment>", Element: 2,
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			Since:    "2.6.0", Mode: changes, Run: hIncrByFloat,
			Summary: "Increments the floating point value of a field by a number. Uses 0 as initial value if the " +
				"field doesn't exist.",
		},
		{
			Name: "hkeys", InPlace: true, Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly, KeyFlags: access, Tips: unordered, Complexity: whole,
			Mode: reads, Run: hKeys,
			Summary: "Returns all fields in a hash.",
		},
		{
			Name: "hlen", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Mode: reads, Run: hLen,
			Summary: "Returns the number of fields in a hash.",
		},
		{
			Name: "hmget", Usage: "<key> <field> ...", Element: 2,
			Arity: -3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Mode: readsCells, Run: hMGet,
			Complexity: "O(N) where N is the number of fields being requested.",
			Summary:    "Returns the values of all fields in a hash.",
		},
		{
			Name: "hmset", Usage: "<key> (<field> <value>) ...", Element: 2,
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update,
			Mode: repeatable, Run: hMSet,
			Complexity: "O(N) where N is the number of fields being set.",
			Summary:    "Sets the values of multiple fields.",
			Deprecated: "`HSET` with multiple field-value pairs", DeprecatedSince: "4.0.0",
		},
		{
			Name: "hrandfield", Usage: "<key> [<count> [WITHVALUES]]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: "6.2.0",
			Tips:       []string{"nondeterministic_output"},
			Complexity: "O(N) where N is the number of fields returned", Mode: reads, Run: hRandField,
			Summary: "Returns one or more random fields from a hash.",
		},
		{
			Name: "hscan", Usage: "<key> <cursor> [MATCH <pattern>] [COUNT <count>] [NOVALUES]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "2.8.0",
			Tips:       []string{"nondeterministic_output"},
			Complexity: "O(1) for every call. O(N) for a complete iteration.", Mode: reads, Run: hScan,
			Summary: "Iterates over fields and values of a hash.",
		},
		{
			Name: "hset", Usage: "<key> (<field> <value>) ...", Element: 2,
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update,
			Mode: repeatable, Run: hSet,
			Complexity: "O(1) for each field/value pair added, so O(N) to add N field/value pairs.",
			Summary:    "Creates or modifies the value of a field in a hash.",
		},
		{
			Name: "hsetnx", Usage: "<key> <field> <value>", Element: 2,
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Mode: changes, Run: hSetNX,
			Summary: "Sets the value of a field in a hash only when the field doesn't exist.",
		},
		{
			Name: "hstrlen", Usage: "<key> <field>", Element: 2,
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: readOnly, Since: "3.2.0",
			Mode: reads, Run: hStrLen,
			Summary: "Returns the length of the value of a field.",
		},
		{
			Name: "hvals", InPlace: true, Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly, KeyFlags: access, Tips: unordered, Complexity: whole,
			Mode: reads, Run: hVals,
			Summary: "Returns all values in a hash.",
		},
	}
	specs = append(specs, hashExpireSpecs()...)
	specs = append(specs, hashSetExSpecs()...)
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatHash, "hash", "2.0.0")
	}
	return specs
}
