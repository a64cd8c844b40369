package data

import (
	"errors"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// DumpSpecs returns DUMP, RESTORE and MIGRATE, which exchange values with a Redis.
func DumpSpecs() []command.Spec {
	restoring := command.Spec{
		Name:  "restore",
		Usage: "<key> <ttl> <serialized-value> [REPLACE] [ABSTTL] [IDLETIME <seconds>] [FREQ <frequency>]",
		Arity: -4, Flags: command.WriteFlag | command.DenyOOM, Category: command.CatKeyspace | command.CatDangerous,
		FirstKey: 1, LastKey: 1, KeyStep: 1, KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate},
		Group: "generic", Since: "2.6.0",
		Complexity: "O(N) with the size of the value", ModeOf: restoreMode, Run: restore,
		Summary: "Creates a key from a DUMP payload of Kindred, Redis or Valkey.",
	}
	asking := restoring
	asking.Name, asking.Flags, asking.Group, asking.Since = "restore-asking", restoring.Flags|command.Asking,
		"server", "3.0.0"
	asking.Summary = "An alias of RESTORE, sent by MIGRATE in a Redis Cluster."
	return []command.Spec{
		{
			Name: "dump", Usage: "<key>",
			Arity: 2, Flags: command.ReadOnly, Category: command.CatKeyspace, Tips: []string{"nondeterministic_output"},
			FirstKey: 1, LastKey: 1, KeyStep: 1, KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Group: "generic", Since: "2.6.0",
			Complexity: "O(N) with the size of the value", Mode: reads, Run: dump,
			Summary: "Returns the value of a key in RDB format, without its TTL.",
		},
		restoring, asking, migrateSpec(),
	}
}

// DUMP key. Redis 5 and later can read the payload; streams need 7.0, and hashes with field TTLs 7.4. Of sibling values
// it has the visible one, and of stream entries with the same ID the newest. With conflict-reply error, it fails on a
// string with siblings.
func dump(c *command.Call) {
	o := c.Lookup(c.Key(1))
	if o == nil {
		c.Reply.Null()
		return
	}
	if o.Kind() == object.String && !isString(c, o) {
		return
	}
	replyPayload(c, o)
}

// restoreOptions are the options of RESTORE.
type restoreOptions struct{ replace, absTTL bool }

// restoreMode: without REPLACE, a second run would fail on the key that the first created.
func restoreMode(args [][]byte) cluster.Mode {
	for _, arg := range args[min(4, len(args)):] {
		if command.EqualFold(arg, "replace") {
			return repeatable
		}
	}
	return changes
}

// parseRestore parses the options. IDLETIME and FREQ are validated and ignored. On failure it writes the error reply.
func parseRestore(c *command.Call) (o restoreOptions, ok bool) {
	idle, freq := false, false
	for i := 4; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case c.Is(i, "replace"):
			o.replace = true
		case c.Is(i, "absttl"):
			o.absTTL = true
		case c.Is(i, "idletime") && more && !freq, c.Is(i, "freq") && more && !idle:
			isIdle := c.Is(i, "idletime")
			i++
			n, ok := c.Int(i)
			switch {
			case !ok:
				return o, false
			case isIdle && n < 0:
				c.Fail("ERR Invalid IDLETIME value, must be >= 0")
				return o, false
			case !isIdle && (n < 0 || n > 255):
				c.Fail("ERR Invalid FREQ value, must be >= 0 and <= 255")
				return o, false
			}
			idle, freq = idle || isIdle, freq || !isIdle
		default:
			c.Fail(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// RESTORE key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]
func restore(c *command.Call) {
	options, ok := parseRestore(c)
	if !ok {
		return
	}
	key := c.Key(1)
	if !options.replace && c.Access.Object(key) != nil {
		c.Fail("BUSYKEY Target key name already exists.")
		return
	}
	ttl, ok := c.Int(2)
	if !ok {
		return
	}
	if ttl < 0 {
		c.Fail("ERR Invalid TTL value, must be >= 0")
		return
	}
	// A few bytes can stand for a very long value, which is not to be built where others wait.
	const quickBytes = 1 << 20
	most := c.Settings.ProtoMaxBulkLen
	v, err := rdb.Decode(c.Args[3], min(quickBytes, most))
	if errors.Is(err, rdb.ErrBudget) {
		if !c.Access.MayAllocate(most) {
			return
		}
		v, err = rdb.Decode(c.Args[3], most)
	}
	var unsupported *rdb.TypeError
	switch {
	case errors.As(err, &unsupported):
		c.Fail("ERR Bad data format: " + unsupported.Error())
		return
	case errors.Is(err, rdb.ErrChecksum):
		c.Fail("ERR DUMP payload version or checksum are wrong")
		return
	case errors.Is(err, rdb.ErrBudget):
		c.Fail("ERR Bad data format: the decompressed value exceeds proto-max-bulk-len")
		return
	case err != nil:
		c.Fail("ERR Bad data format")
		return
	}
	unit := inMilliseconds
	if options.absTTL {
		unit = atMillisecond
	}
	at := object.NoDeadline
	if ttl > 0 {
		at, ok = deadline(c.Access.Now(), ttl, unit)
		if !ok {
			failExpireTime(c)
			return
		}
	}
	restoreValue(c, key, v, at)
	c.Reply.SimpleString("OK")
}

// restoreValue sets a key to a value with a deadline. As in Redis, a past deadline deletes the key.
func restoreValue(c *command.Call, key object.Key, v *rdb.Value, at int64) {
	passed := (at != object.NoDeadline && at <= c.Access.ExpiryTime()) || v.Passed(c.Access.ExpiryTime())
	if passed && c.Access.Object(key) == nil {
		return
	}
	e := c.Access.Edit(key)
	kind.Clear(e)
	if passed {
		return
	}
	switch v.Kind {
	case rdb.String:
		kind.Set(e, v.Elements[0], false)
	case rdb.List:
		kind.Push(e, kind.Right, v.Elements...)
	case rdb.Set:
		kind.KeepMemberOrder(e, v.Elements)
		for _, member := range v.Elements {
			kind.AddMember(e, member)
		}
	case rdb.Hash:
		restoreFields(c, e, v)
	case rdb.ZSet:
		for _, m := range v.Members {
			kind.SetScore(e, m.Name, m.Score)
		}
	case rdb.StreamKind:
		restoreStream(e, v.Stream)
	default:
		panic("command: RESTORE of a type that rdb does not read: " + strconv.Itoa(int(v.Kind)))
	}
	if at != object.NoDeadline {
		e.SetDeadline(at)
	}
}

// restoreFields restores the fields that have not expired.
func restoreFields(c *command.Call, e *object.Edit, v *rdb.Value) {
	for i := 0; i < len(v.Elements); i += 2 {
		at := object.NoDeadline
		if v.Deadlines != nil {
			at = v.Deadlines[i/2]
		}
		if at != object.NoDeadline && at <= c.Access.ExpiryTime() {
			continue
		}
		kind.SetField(e, v.Elements[i], v.Elements[i+1])
		if at != object.NoDeadline {
			kind.SetFieldDeadline(e, v.Elements[i], at)
		}
	}
}
