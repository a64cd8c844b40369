package data

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// An effect is the commands that make in a Redis the change that a write has made of a key. It is derived from the
// cells that the write has touched, so no command needs a rule of its own. Expired keys and fields count as present
// until they are removed, as they do in a Redis replica.

const (
	// maxWholeEffect bounds a value that a shard encodes whole, and maxPartialEffect the commands of a partial change.
	// Beyond them the change log records no effect, and its reader fetches the value.
	maxWholeEffect   = 8 << 20
	maxPartialEffect = 32 << 20
)

// Effect is a changelog.Describer. It uses the commands of Redis 7.0, and HPEXPIREAT, HPERSIST, XCFGSET and
// XIDMPRECORD.
func Effect(name string, before, after *object.Object, d *object.Delta) (commands []byte, partial bool) {
	e := &effect{key: []byte(name), before: before, after: after}
	switch {
	case after.Tombstone():
		e.command("DEL")
	case d != nil && changelog.IsLarge(before) && before.Kind() == after.Kind() && e.parts(d):
		if len(e.w.Buf) > maxPartialEffect {
			return nil, false
		}
		return e.w.Buf, true
	case after.Size() > maxWholeEffect || (after.Outline.External() && changelog.IsLarge(after)):
		return nil, false
	default:
		e.w.Buf = e.w.Buf[:0]
		if ok := e.whole(); !ok {
			return nil, false
		}
	}
	return e.w.Buf, false
}

// effect writes the commands for one key.
type effect struct {
	key           []byte
	before, after *object.Object
	w             resp.Writer
}

// command writes a command whose first argument is the key.
func (e *effect) command(name string, args ...[]byte) {
	e.w.Array(2 + len(args))
	e.w.BulkString(name)
	e.w.Bulk(e.key)
	for _, arg := range args {
		e.w.Bulk(arg)
	}
}

// variadic is command for a list of arguments that may be empty.
func (e *effect) variadic(name string, args [][]byte) {
	if len(args) > 0 {
		e.command(name, args...)
	}
}

func digitsOf[T int | int64](n T) []byte { return strconv.AppendInt(nil, int64(n), 10) }

// whole writes the whole value, and reports false if that cannot be read.
func (e *effect) whole() (ok bool) {
	at := e.after.Deadline()
	switch {
	case e.after.Kind() != object.String:
		payload, err := Dumped(e.after).Payload()
		e.command("RESTORE", digitsOf(at), payload, []byte("REPLACE"), []byte("ABSTTL"))
		return err == nil
	case at == object.NoDeadline:
		e.command("SET", kind.Value(e.after))
	default:
		e.command("SET", kind.Value(e.after), []byte("PXAT"), digitsOf(at))
	}
	return true
}

// parts writes the change of a value that keeps its type. It reports false if only the whole value will do.
func (e *effect) parts(d *object.Delta) (ok bool) {
	switch of := e.after.Kind(); {
	case of == object.String:
		ok = e.stringParts(d)
	case d.Cleared && of == object.List:
		ok = e.trimmedList(kind.TouchedItems(d))
	case d.Cleared:
	case of == object.List:
		ok = e.listParts(kind.TouchedItems(d))
	case of == object.Stream:
		ok = e.streamParts(kind.TouchedOfStream(d))
	case of == object.Hash:
		ok = true
		e.fields(kind.TouchedElements(d, of))
	default:
		ok = true
		e.members(of, kind.TouchedElements(d, of))
	}
	switch at := e.after.Deadline(); at {
	case e.before.Deadline():
	case object.NoDeadline:
		e.command("PERSIST")
	default:
		e.command("PEXPIREAT", digitsOf(at))
	}
	return ok
}

// maxCompared is the length up to which a string that was written as a whole, such as a HyperLogLog, is compared with
// its predecessor, in blocks of comparedBlock bytes.
const maxCompared, comparedBlock = 64 << 10, 64

func (e *effect) stringParts(d *object.Delta) bool {
	touchesValue := func(c object.Cell) bool { return c.Name != object.ExpiryCell }
	if !d.Cleared && !slices.ContainsFunc(d.Touched, touchesValue) {
		return true
	}
	parts, ok := kind.PatchOf(d, e.before)
	size := kind.Length(e.before)
	if !ok {
		if n := kind.Length(e.after); n < size || n > maxCompared {
			return false
		}
		parts = differingParts(kind.Value(e.before), kind.Value(e.after))
	}
	if header := kind.DenseSketchHeader(e.after); header != nil && len(parts) > 0 {
		parts = append(slices.Clip(parts), object.PatchPart{Bytes: header}) // PFCOUNT may have cached its result there
	}
	for _, p := range parts {
		if len(p.Bytes) > 0 {
			e.command("SETRANGE", digitsOf(p.At), p.Bytes)
			size = max(size, p.At+len(p.Bytes))
		}
	}
	return size == kind.Length(e.after)
}

// differingParts are the runs of blocks in which after, which is not shorter, differs from before.
func differingParts(before, after []byte) (parts []object.PatchPart) {
	for at := 0; at < len(after); at += comparedBlock {
		end := min(at+comparedBlock, len(after))
		if end <= len(before) && bytes.Equal(before[at:end], after[at:end]) {
			continue
		}
		if last := len(parts) - 1; last >= 0 && parts[last].At+len(parts[last].Bytes) == at {
			parts[last].Bytes = after[parts[last].At:end]
		} else {
			parts = append(parts, object.PatchPart{At: at, Bytes: after[at:end]})
		}
	}
	return parts
}

// fields and members add before they remove: a Redis deletes a collection that becomes empty, with its deadline.
func (e *effect) fields(touched []kind.TouchedElement) {
	var set, removed, persisted [][]byte
	var deadlines []int64
	expiring := map[int64][][]byte{}
	for _, field := range touched {
		value, ok := kind.Field(e.after, field.Name)
		if !ok {
			removed = append(removed, field.Name)
			continue
		}
		if !field.OnlyDeadline {
			set = append(set, field.Name, bytes.Clone(value)) // HSET also removes the deadline
		}
		if at := kind.FieldDeadline(e.after, field.Name); at != object.NoDeadline {
			if expiring[at] == nil {
				deadlines = append(deadlines, at)
			}
			expiring[at] = append(expiring[at], field.Name)
		} else if field.OnlyDeadline {
			persisted = append(persisted, field.Name)
		}
	}
	e.variadic("HSET", set)
	for _, at := range deadlines {
		head := [][]byte{digitsOf(min(at, rdb.MaxFieldDeadline)), []byte("FIELDS"), digitsOf(len(expiring[at]))}
		e.command("HPEXPIREAT", append(head, expiring[at]...)...)
	}
	if len(persisted) > 0 {
		// A Redis 8 replica ignores an HPERSIST that arrives after the field's deadline, but takes a new deadline.
		fields := append([][]byte{[]byte("FIELDS"), digitsOf(len(persisted))}, persisted...)
		e.command("HPEXPIREAT", append([][]byte{digitsOf(int64(rdb.MaxFieldDeadline))}, fields...)...)
		e.command("HPERSIST", fields...)
	}
	e.variadic("HDEL", removed)
}

func (e *effect) members(of object.Kind, touched []kind.TouchedElement) {
	var added, removed [][]byte
	add, remove := "SADD", "SREM"
	if of == object.ZSet {
		add, remove = "ZADD", "ZREM"
	}
	for _, member := range touched {
		if of == object.Set && kind.HasMember(e.after, member.Name) {
			added = append(added, member.Name)
		} else if score, ok := kind.Score(e.after, member.Name); ok && of == object.ZSet {
			added = append(added, strconv.AppendFloat(nil, score, 'g', -1, 64), member.Name)
		} else {
			removed = append(removed, member.Name)
		}
	}
	e.variadic(add, added)
	e.variadic(remove, removed)
}

// kindred.replicate key → five strings: the digest and the time of the key's version, 1 if it is large, its deadline,
// and its value as DUMP gives it, empty for none. What has expired and is not removed yet is included.
func replicate(c *command.Call) {
	o := c.Access.Raw(c.Key(1))
	version := changelog.VersionOf(o)
	large, at, exists := 0, object.NoDeadline, o != nil && !o.Tombstone()
	if exists {
		at = o.Deadline()
	}
	if changelog.IsLarge(o) {
		large = 1
	}
	c.Reply.Array(5)
	for _, n := range []uint64{uint64(version.Digest), uint64(version.Time), uint64(large), uint64(at)} {
		c.Reply.Bulk(strconv.AppendUint(nil, n, 10))
	}
	if exists {
		replyPayload(c, o)
	} else {
		c.Reply.Bulk(nil)
	}
}
