package data

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp/command"
)

// Modes of keyed commands. A plain SET is a blind write. A command whose reply or effect depends on the stored value
// reads first. An idempotent command may be retried on another coordinator.
const (
	reads      = cluster.Read | cluster.Idempotent
	readsCells = reads | cluster.Atomic  // reads several cells of one collection
	Looks      = reads | cluster.NoTouch // reads metadata, which does not count as a use of the key
	sets       = cluster.Write | cluster.Idempotent
	changes    = cluster.Read | cluster.Write
	repeatable = cluster.Read | cluster.Write | cluster.Idempotent
)

const (
	ErrTooLong  = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	ErrConflict = "CONFLICT the key has concurrent values: see SIBLINGS, settle with RESOLVE"
)

// StringSpecs returns the commands on strings.
func StringSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	update := []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate}
	overwrite := []command.KeyFlags{command.KeyOW | command.KeyUpdate}
	const substring = "O(N) where N is the length of the returned string"
	specs := []command.Spec{
		{
			Name: "append", Usage: "<key> <value>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyInsert}, Since: "2.0.0",
			Complexity: "O(N) where N is the length of the value", Mode: changes | cluster.Patches, Run: appendTo,
			Summary: "Appends a string to the value of a key. Creates the key if it doesn't exist.",
		},
		{
			Name: "decr", Usage: "<key>",
			Arity: 2, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update, Since: "1.0.0",
			Mode: changes, Run: decr, RunSimple: addSimple(-1),
			Summary: "Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.",
		},
		{
			Name: "decrby", Usage: "<key> <decrement>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update, Since: "1.0.0",
			Mode: changes, Run: decrBy, RunSimple: addSimple(-1),
			Summary: "Decrements a number from the integer value of a key. Uses 0 as initial value if the key " +
				"doesn't exist.",
		},
		{
			Name: "get", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "1.0.0",
			Mode: reads, AllowFollowerRead: true, Run: get,
			Summary: "Returns the string value of a key.",
		},
		{
			Name: "getdel", Usage: "<key>",
			Arity: 2, Flags: command.WriteFlag | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete}, Since: "6.2.0",
			Mode: changes, Run: getDel, Summary: "Returns the string value of a key after deleting the key.",
		},
		{
			Name: "getex", Usage: "<key> [EX <seconds>|PX <milliseconds>|EXAT <unix-time-seconds>|PXAT " +
				"<unix-time-milliseconds>|PERSIST]",
			Arity: -2, Flags: command.WriteFlag | command.Fast, KeyFlags: update, Since: "6.2.0",
			ModeOf: getExMode, Run: getEx,
			Summary: "Returns the string value of a key after setting its expiration time.",
		},
		{
			Name: "getrange", InPlace: true, Usage: "<key> <start> <end>",
			Arity: 4, Flags: command.ReadOnly, KeyFlags: access, Since: "2.4.0", Complexity: substring, Mode: reads,
			Run: getRange, Summary: "Returns a substring of the string stored at a key.",
		},
		{
			Name: "getset", Usage: "<key> <value>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update, Since: "1.0.0",
			Mode: changes, Run: getSet,
			Summary:    "Returns the previous string value of a key after setting it to a new value.",
			Deprecated: "`SET` with the `!GET` argument", DeprecatedSince: "6.2.0",
		},
		{
			Name: "incr", Usage: "<key>",
			Arity: 2, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update, Since: "1.0.0",
			Mode: changes, Run: incr, RunSimple: addSimple(1),
			Summary: "Increments the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.",
		},
		{
			Name: "incrby", Usage: "<key> <increment>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update, Since: "1.0.0",
			Mode: changes, Run: incrBy, RunSimple: addSimple(1),
			Summary: "Increments the integer value of a key by a number. Uses 0 as initial value if the key doesn't " +
				"exist.",
		},
		{
			Name: "incrbyfloat", Usage: "<key> <increment>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast, KeyFlags: update,
			Since: "2.6.0", Mode: changes,
			Run: incrByFloat,
			Summary: "Increments the floating point value of a key by a number. Uses 0 as initial " +
				"value if the key doesn't exist.",
		},
		{
			Name: "lcs", Usage: "<key1> <key2> [LEN] [IDX] [MINMATCHLEN <len>] [WITHMATCHLEN]",
			Arity: -3, Flags: command.ReadOnly, FirstKey: 1, LastKey: 2, KeyStep: 1, KeyFlags: access, Since: "7.0.0",
			Complexity: "O(N*M) where N and M are the lengths of s1 and s2, respectively", MayWait: lcs,
			Summary: "Finds the longest common substring.",
		},
		{
			Name: "mget", Usage: "<key> ...",
			Arity: -2, Flags: command.ReadOnly | command.Fast, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags: access, Since: "1.0.0",
			Tips: []string{"request_policy:multi_shard"}, Complexity: "O(N) where N is the number of keys to retrieve.",
			Mode: reads, Run: mGet, Merge: command.MergeArrays,
			Summary: "Returns the string values of one or more keys.",
		},
		{
			Name: "mset", InPlace: true, Usage: "(<key> <value>) ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: -1, KeyStep: 2,
			KeyFlags: overwrite, Since: "1.0.1",
			Tips:       []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
			Complexity: "O(N) where N is the number of keys to set.", Mode: sets, Run: mSet, Merge: command.MergeOK,
			Summary: "Sets the values of one or more keys, all at once.",
		},
		{
			Name: "msetnx", InPlace: true, Usage: "(<key> <value>) ...",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 1, LastKey: -1, KeyStep: 2, Since: "1.0.1",
			KeyFlags:   []command.KeyFlags{command.KeyOW | command.KeyInsert},
			Tips:       []string{"request_policy:multi_shard", "response_policy:agg_min"},
			Complexity: "O(N) where N is the number of keys to set.", Mode: changes, Run: mSetNX,
			Summary: "Sets the values of one or more keys, all at once, if none of the keys exists.",
		},
		{
			Name: "psetex", InPlace: true, Usage: "<key> <milliseconds> <value>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: overwrite, Since: "2.6.0",
			Mode: sets, Run: pSetEx, RunSimple: setWithinSimple(inMilliseconds),
			Summary: "Sets both string value and expiration time in milliseconds of a key. The key is created if it " +
				"doesn't exist.",
		},
		{
			Name: "set", InPlace: true, RunSimple: setSimple,
			Usage: "<key> <value> [NX|XX|" + comparisonUsage + "] [GET] [" + expiryUsage + "|KEEPTTL] " +
				"[CONTEXT <token>]",
			Arity: -3, Flags: command.WriteFlag | command.DenyOOM, Since: "1.0.0", ModeOf: setMode, Run: set,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags,
			}, KeyFlagsOf: setKeyFlags,
			Summary: "Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.",
		},
		{
			Name: "setex", InPlace: true, Usage: "<key> <seconds> <value>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: overwrite, Since: "2.0.0",
			Mode: sets, Run: setEx, RunSimple: setWithinSimple(inSeconds),
			Summary: "Sets the string value and expiration time of a key. Creates the key if it doesn't exist.",
		},
		{
			Name: "setnx", Usage: "<key> <value>",
			Arity: 3, Flags: command.WriteFlag | command.DenyOOM | command.Fast,
			KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyInsert}, Since: "1.0.0",
			Mode: changes, Run: setNX, Summary: "Set the string value of a key only when the key doesn't exist.",
		},
		{
			Name: "setrange", InPlace: true, Usage: "<key> <offset> <value>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate}, Since: "2.2.0",
			Complexity: "O(M) with M being the length of the string",
			Mode:       repeatable | cluster.Patches, Run: setRange,
			Summary: "Overwrites a part of a string value with another by an offset. Creates the key if it doesn't " +
				"exist.",
		},
		{
			Name: "strlen", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly | command.Fast, KeyFlags: []command.KeyFlags{command.KeyRO},
			Since: "2.2.0", Mode: reads, Run: strLen,
			Summary: "Returns the length of a string value.",
		},
		{
			Name: "substr", InPlace: true, Usage: "<key> <start> <end>",
			Arity: 4, Flags: command.ReadOnly, KeyFlags: access, Since: "1.0.0", Complexity: substring, Mode: reads,
			Run: getRange, Summary: "Returns a substring from a string value.", Deprecated: "`GETRANGE`",
			DeprecatedSince: "2.0.0",
		},
	}
	specs = append(specs, conditionalStringSpecs()...)
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatString, "string", "")
	}
	return specs
}

// readString looks up a string for reading. o is nil if the key does not exist. On failure it writes the error reply.
func readString(c *command.Call, key object.Key) (o *object.Object, ok bool) {
	o = c.Lookup(key)
	return o, isString(c, o)
}

// changeString is readString for a command that goes on to change the key.
func changeString(c *command.Call, key object.Key) (o *object.Object, ok bool) {
	o = c.Access.Object(key)
	return o, isString(c, o)
}

// isString reports whether o may be used as a string, and writes the error reply if not.
func isString(c *command.Call, o *object.Object) bool {
	switch {
	case o == nil:
		return true
	case o.Kind() != object.String:
		c.Fail(command.ErrWrongType)
		return false
	case !kind.Conflicted(o):
		return true
	}
	c.Handler.Stats.Siblings.Add(1)
	if c.Settings.ConflictError {
		c.Fail(ErrConflict)
		return false
	}
	return true
}

// valueOrNull replies with the string value of o, or null.
func valueOrNull(c *command.Call, o *object.Object) {
	if o == nil {
		c.Reply.Null()
		return
	}
	if o.Text() == nil {
		if value := kind.Value(o); len(value) <= largeValue {
			c.Reply.Bulk(value)
			return
		}
	}
	replySubstring(c, o, 0, kind.Length(o))
}

// largeValue is the size above which a string is sent in pages, if the command allows that.
const largeValue = 1 << 20

// replySubstring replies with the bytes in [from, to), which must be within the string.
func replySubstring(c *command.Call, o *object.Object, from, to int) {
	size := to - from
	if size <= mem.BlockBytes {
		c.Reply.Bulk(kind.Substring(o, from, to))
		return
	}
	if size > largeValue && !c.Access.MayAllocate(int64(size)) {
		return
	}
	replyLongBulk(c, size, func(write func([]byte)) {
		for _, piece := range kind.Pieces(o, from, to) {
			write(piece)
		}
	})
}

// replyLongBulk replies with size bytes that body writes in pieces. They are sent in pages if the command allows that.
func replyLongBulk(c *command.Call, size int, body func(write func(piece []byte))) {
	c.Reply.BulkHead(size)
	if !pageable(c) {
		c.Reply.Buf = mem.GrowShared(c.Reply.Buf, size+len("\r\n"))
	}
	body(func(piece []byte) {
		c.Reply.Raw(piece)
		sendFullPage(c)
	})
	c.Reply.Raw([]byte("\r\n"))
}

// fits reports whether a string of that size may be stored, and writes the error reply if not.
func fits(c *command.Call, size int64) bool {
	if size > c.Settings.ProtoMaxBulkLen {
		c.Fail(ErrTooLong)
		return false
	}
	return true
}
