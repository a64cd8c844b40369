package data

import (
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// KeySpecs returns the commands on keys of any type.
func KeySpecs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.Category |= command.CatKeyspace
		s.Group = "generic"
		if s.Complexity == "" {
			s.Complexity = "O(1)"
		}
		return s
	}
	one := func(s command.Spec) command.Spec {
		s.FirstKey, s.LastKey, s.KeyStep = 1, 1, 1
		return row(s)
	}
	many := func(s command.Spec) command.Spec {
		s.Arity, s.FirstKey, s.LastKey, s.KeyStep, s.Merge = -2, 1, -1, 1, command.MergeSum
		s.Tips = []string{"request_policy:multi_shard", "response_policy:agg_sum"}
		return row(s)
	}
	two := func(s command.Spec) command.Spec {
		s.FirstKey, s.LastKey, s.KeyStep = 1, 2, 1
		return row(s)
	}
	expire := func(name, since, summary string, unit timeUnit) command.Spec {
		return one(command.Spec{
			Name: name, Arity: -3, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Since:    since,
			ModeOf:   expireMode, Run: expireIn(unit), RunSimple: expireSimple(unit), Summary: summary,
		})
	}
	ttl := func(name, since, summary string, changing bool, run func(*command.Call)) command.Spec {
		s := one(command.Spec{
			Name: name, Arity: 2, Flags: command.ReadOnly | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Since:    since, Mode: Looks,
			Run: run, Summary: summary,
		})
		if changing {
			s.Tips = []string{"nondeterministic_output"}
		}
		return s
	}
	return []command.Spec{
		many(command.Spec{
			Name: "del", InPlace: true, Usage: "<key> ...",
			Flags:    command.WriteFlag,
			KeyFlags: []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Since:    "1.0.0", Mode: repeatable, Run: del,
			Complexity: "O(N) where N is the number of keys that will be removed", Summary: "Deletes one or more keys.",
		}),
		many(command.Spec{
			Name: "unlink", Usage: "<key> ...",
			Flags:    command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRM | command.KeyDelete},
			Since:    "4.0.0", Mode: repeatable,
			Run: del, Complexity: "O(1) for each key removed regardless of its size",
			Summary: "Deletes one or more keys, as DEL.",
		}),
		many(command.Spec{
			Name: "exists", Usage: "<key> ...",
			Flags: command.ReadOnly | command.Fast, KeyFlags: []command.KeyFlags{command.KeyRO}, Since: "1.0.0",
			Mode: Looks, Run: exists,
			Complexity: "O(N) where N is the number of keys to check.",
			Summary:    "Determines whether one or more keys exist.",
		}),
		many(command.Spec{
			Name: "touch", Usage: "<key> ...",
			Flags: command.ReadOnly | command.Fast, KeyFlags: []command.KeyFlags{command.KeyRO}, Since: "3.2.1",
			Mode: reads, Run: exists,
			Complexity: "O(N) where N is the number of keys that will be touched.",
			Summary:    "Returns the number of existing keys out of those specified.",
		}),
		one(command.Spec{
			Name: "type", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRO},
			Since:    "1.0.0", Mode: Looks, Run: typeOf,
			Summary: "Determines the type of value stored at a key.",
		}),
		expire("expire", "1.0.0", "Sets the expiration time of a key in seconds.", inSeconds).
			WithUsage("<key> <seconds> [NX|XX|GT|LT]"),
		expire("pexpire", "2.6.0", "Sets the expiration time of a key in milliseconds.", inMilliseconds).
			WithUsage("<key> <milliseconds> [NX|XX|GT|LT]"),
		expire("expireat", "1.2.0", "Sets the expiration time of a key to a Unix timestamp.", atSecond).
			WithUsage("<key> <unix-time-seconds> [NX|XX|GT|LT]"),
		expire("pexpireat", "2.6.0", "Sets the expiration time of a key to a Unix milliseconds timestamp.",
			atMillisecond).WithUsage("<key> <unix-time-milliseconds> [NX|XX|GT|LT]"),
		ttl("ttl", "1.0.0", "Returns the expiration time in seconds of a key.", true, ttlSeconds).WithUsage("<key>"),
		ttl("pttl", "2.6.0", "Returns the expiration time in milliseconds of a key.", true, ttlMilliseconds).
			WithUsage("<key>"),
		ttl("expiretime", "7.0.0", "Returns the expiration time of a key as a Unix timestamp.",
			false, expireTimeSeconds).WithUsage("<key>"),
		ttl("pexpiretime", "7.0.0", "Returns the expiration time of a key as a Unix milliseconds timestamp.",
			false, expireTimeMilliseconds).WithUsage("<key>"),
		one(command.Spec{
			Name: "persist", Usage: "<key>",
			Arity: 2, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Since:    "2.2.0",
			Mode:     repeatable, Run: persist, Summary: "Removes the expiration time of a key.",
		}),
		two(command.Spec{
			Name: "rename", Usage: "<key> <newkey>",
			Arity: 3, Flags: command.WriteFlag, Since: "1.0.0", Mode: changes, Run: rename,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyOW | command.KeyUpdate,
			}, Summary: "Renames a key and overwrites the destination.",
		}),
		two(command.Spec{
			Name: "renamenx", Usage: "<key> <newkey>",
			Arity: 3, Flags: command.WriteFlag | command.Fast, Since: "1.0.0", Mode: changes, Run: renameNX,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyOW | command.KeyInsert,
			},
			Summary: "Renames a key only when the target key name doesn't exist.",
		}),
		two(command.Spec{
			Name: "copy", Usage: "<source> <destination> [DB <destination-db>] [REPLACE]",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM, Since: "6.2.0", Mode: changes,
			Run: copyKey, MayWait: copyAcross,
			NeedsMayWait: copiesToDatabase,
			KeyFlags:     []command.KeyFlags{command.KeyRO | command.KeyAccess, command.KeyOW | command.KeyUpdate},
			Complexity: "O(N) worst case for collections, where N is the number of nested items. O(1) for string " +
				"values.",
			Summary: "Copies the value of a key to a new key.",
		}),
		one(command.Spec{
			Name: "move", Usage: "<key> <db> [REPLACE]",
			Arity: -3, Flags: command.WriteFlag | command.Fast, Since: "1.0.0",
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			MayWait:  move, Summary: "Moves a key to another database.",
		}),
		row(command.Spec{
			Name: "keys", Usage: "<pattern>",
			Arity: 2, Flags: command.ReadOnly, Category: command.CatDangerous, Since: "1.0.0", MayWait: keys,
			Tips:       []string{"request_policy:all_shards", "nondeterministic_output_order"},
			Complexity: "O(N) with N being the number of keys in the database",
			Summary:    "Returns all key names that match a pattern.",
		}),
		row(command.Spec{
			Name: "scan", Usage: "<cursor> [MATCH <pattern>] [COUNT <count>] [TYPE <type>]",
			Arity: -2, Flags: command.ReadOnly, Since: "2.8.0", MayWait: scan,
			Tips:       []string{"nondeterministic_output", "request_policy:special"},
			Complexity: "O(1) for every call. O(N) for a complete iteration.",
			Summary:    "Iterates over the key names in the database.",
		}),
		row(command.Spec{
			Name: "randomkey", Arity: 1, Flags: command.ReadOnly, Since: "1.0.0", MayWait: randomKey,
			Tips:    []string{"request_policy:all_shards", "nondeterministic_output"},
			Summary: "Returns a random key name from the database.",
		}),
		objectSpec(),
	}
}

// DEL key [key ...] and UNLINK: the number of keys removed. The cost does not depend on the size of a value.
func del(c *command.Call) {
	keys := make([]object.Key, 0, len(c.Args)-1)
	for i := 1; i < len(c.Args); i++ {
		keys = append(keys, c.Key(i))
	}
	c.Reply.Int(c.Access.Remove(keys))
}

// kindred.evict key [VOLATILE]: DEL, if the eviction policy allows it.
func evict(c *command.Call) {
	key, policy := c.Key(1), keyspace.Eviction{Volatile: len(c.Args) > 2}
	if o := c.Access.Raw(key); o != nil && policy.Allows(o) {
		c.Reply.Int(c.Access.Remove([]object.Key{key}))
	} else {
		c.Reply.Int(0)
	}
}

// kindred.clean key: removes the leftovers of a deleted key.
func clean(c *command.Call) {
	key := c.Key(1)
	if kind.HasLeftovers(c.Access.Raw(key)) {
		kind.Clear(c.Access.Edit(key))
	}
	c.Reply.SimpleString("OK")
}

// EXISTS key [key ...], and TOUCH: a key that is named twice counts twice.
func exists(c *command.Call) {
	n := int64(0)
	for i := 1; i < len(c.Args); i++ {
		if c.Lookup(c.Key(i)) != nil {
			n++
		}
	}
	c.Reply.Int(n)
}

// TYPE key
func typeOf(c *command.Call) {
	shown := object.None
	if o := c.Lookup(c.Key(1)); o != nil {
		shown = o.Kind()
	}
	c.Reply.SimpleString(shown.String())
}
