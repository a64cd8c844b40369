package data

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// hashSetExSpecs returns the commands of Redis 8 and Valkey 9 that access fields and atomically change their TTLs or
// delete them.
func hashSetExSpecs() []command.Spec {
	const linear = "O(N) where N is the number of fields named"
	return []command.Spec{
		{
			Name: "hgetdel", Usage: "<key> FIELDS (<numfields> <field> ...)",
			Arity: -5, Flags: command.WriteFlag | command.Fast, Since: "8.0.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete},
			Mode:     changes, Run: hGetDel,
			Summary: "Returns the values of fields and deletes them. Deletes the hash if no fields remain.",
		},
		{
			Name: "hgetex", Usage: "<key> [" + expiryUsage + "|PERSIST] FIELDS (<numfields> <field> ...)",
			Arity: -5, Flags: command.WriteFlag | command.Fast, Since: "8.0.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			ModeOf:   hGetExMode, Run: hGetEx,
			Summary: "Returns the values of fields, and sets or removes their expiration time.",
		},
		{
			Name:  "hsetex",
			Usage: "<key> [NX|XX] [FNX|FXX] [" + expiryUsage + "|KEEPTTL] FIELDS (<numfields> (<field> <value>) ...)",
			Arity: -6, Flags: command.WriteFlag | command.DenyOOM | command.Fast, Since: "8.0.0", Complexity: linear,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			ModeOf:   hSetExMode, Run: hSetEx,
			Summary: "Sets the values of fields, all or none, and their expiration time.",
		},
	}
}

// hSetExMode: a second run would test a condition against the effect of the first.
func hSetExMode(args [][]byte) cluster.Mode {
	if o, _ := hSetExSyntax.parse(args, 0); o.nx || o.xx || o.fnx || o.fxx {
		return changes
	}
	return repeatable
}

// HSETEX key [NX | XX] [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL] FIELDS numfields field value [...]
func hSetEx(c *command.Call) {
	options, failure := hSetExSyntax.parse(c.Args, c.Access.Now())
	if failure != "" {
		c.Fail(failure)
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Hash)
	if !ok {
		return
	}
	if !options.allow(o) {
		c.Reply.Int(0)
		return
	}
	c.Reply.Int(1)
	if options.removes(c) {
		removeFields(c, o, options.fields, 2)
		return
	}
	e := begin(c, key)
	e.Count(len(options.fields) / 2)
	for i := 0; i < len(options.fields); i += 2 {
		field, at := options.fields[i], options.at
		if options.keepTTL {
			at = kind.FieldDeadline(o, field)
		}
		kind.BeginField(e, field, c.Access.ExpiryTime())
		kind.SetField(e, field, options.fields[i+1])
		if at != object.NoDeadline {
			kind.SetFieldDeadline(e, field, at)
		}
	}
}

// allow reports whether a hash, nil for a missing key, meets the conditions of HSETEX.
func (o *fieldOptions) allow(hash *object.Object) bool {
	if (o.nx && hash != nil) || (o.xx && hash == nil) {
		return false
	}
	for i := 0; i < len(o.fields) && (o.fnx || o.fxx); i += 2 {
		if kind.HasField(hash, o.fields[i]) != o.fxx {
			return false
		}
	}
	return true
}

// removeFields removes every stride-th argument from the command's hash, which is o.
func removeFields(c *command.Call, o *object.Object, args [][]byte, stride int) {
	key := c.Key(1)
	for i := 0; i < len(args); i += stride {
		if kind.HasField(o, args[i]) { // an edit must not be empty
			if e := c.Access.Edit(key); kind.RemoveField(e, args[i]) {
				e.Count(1)
			}
		}
	}
	End(c, key)
}

// hGetExMode: without an option HGETEX only reads. A time may remove the fields, which a second run would not find.
func hGetExMode(args [][]byte) cluster.Mode {
	switch o, _ := hGetExSyntax.parse(args, 0); {
	case o.expires:
		return changes
	case o.persist:
		return repeatable
	default:
		return readsCells
	}
}

// HGETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS numfields field [field ...]
func hGetEx(c *command.Call) {
	key := c.Key(1)
	o, ok := read(c, key, object.Hash)
	if !ok {
		return
	}
	options, failure := hGetExSyntax.parse(c.Args, c.Access.Now())
	switch {
	case failure != "":
		c.Fail(failure)
	case options.removes(c):
		takeFields(c, o, options.fields)
	case replyFields(c, o, options.fields, nil):
		for _, field := range options.fields {
			at, exists := deadlineNow(c, key, o, field)
			if exists && (options.expires || (options.persist && at != object.NoDeadline)) {
				kind.SetFieldDeadline(c.Access.Edit(key), field, options.at)
				countChanges(c, key, 1)
			}
		}
	}
}

// HGETDEL key FIELDS numfields field [field ...]
func hGetDel(c *command.Call) {
	o, ok := read(c, c.Key(1), object.Hash)
	if !ok {
		return
	}
	if fields, ok := namedFields(c); ok {
		takeFields(c, o, fields)
	}
}

// takeFields replies with the values of fields and removes them.
func takeFields(c *command.Call, o *object.Object, fields [][]byte) {
	if replyFields(c, o, fields, map[string]bool{}) {
		removeFields(c, o, fields, 1)
	}
}

// replyFields replies with the values of fields. With a set of taken fields, one that is named again is null. It
// reports false when the reply is an error, and then nothing may be changed.
func replyFields(c *command.Call, o *object.Object, fields [][]byte, taken map[string]bool) bool {
	if !settledFields(c, o, fields...) {
		return false
	}
	start := len(c.Reply.Buf)
	c.Reply.Array(len(fields))
	for _, field := range fields {
		if taken[string(field)] {
			c.Reply.Null()
			continue
		}
		if taken != nil {
			taken[string(field)] = true
		}
		fieldOrNull(c, o, field)
		if c.TooLong(start) {
			return false
		}
	}
	return true
}
