package data

import (
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Concurrent writes of a key, for example on two sides of a partition, are all kept as siblings. A client reads them
// with SIBLINGS, which also returns a context token for everything that the client has seen. A write with that token
// (RESOLVE or SET … CONTEXT) supersedes exactly that, on whichever node it arrives. Anything written in the meantime
// becomes a sibling of the new value.

// SiblingSpecs returns Kindred's own commands on conflicts.
func SiblingSpecs() []command.Spec {
	row := func(s command.Spec) command.Spec {
		s.FirstKey, s.LastKey, s.KeyStep = 1, 1, 1
		s.Category, s.Group, s.Since = command.CatString, "string", command.Kindred
		return s
	}
	return []command.Spec{
		row(command.Spec{
			Name: "siblings", Usage: "<key> [FIELD <field>]",
			Arity: -2, Flags: command.ReadOnly,
			KeyFlags: []command.KeyFlags{command.KeyRO | command.KeyAccess},
			Mode:     reads, Run: siblings, OnField: endsWithField(2),
			Complexity: "O(N) where N is the number of values",
			Summary:    "Returns a context token and the concurrent values of a key or a field of a hash.",
		}),
		row(command.Spec{
			Name: "resolve", Usage: "<key> <token> (<value> [FIELD <field>]|KIND <type>)",
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyUpdate},
			Mode:     repeatable, Run: resolve, Notify: noteResolved, OnField: endsWithField(4),
			Complexity: "O(N) where N is the number of values; with KIND, the size of what is removed",
			Summary:    "Replaces the values that a context token covers in a key or field. Returns how many remain.",
		}),
	}
}

// endsWithField returns a function that reports whether a command ends with FIELD field, from a position on.
func endsWithField(at int) func(args [][]byte) bool {
	return func(args [][]byte) bool { return len(args) == at+2 && command.EqualFold(args[at], "field") }
}

// SIBLINGS key [FIELD field] → [token, [value, node, unix milliseconds] ...]. The value that GET or HGET returns is
// first.
//
// node is the id of the store that took the write, as 16 hexadecimal digits. A missing key has no values but still has
// a token, with which a client can supersede the deletion. Equal values are returned once. For a key of several types,
// each string value is [value, node, unix milliseconds, type], and each other type has such an entry with a null value.
// The visible one is first.
func siblings(c *command.Call) {
	if len(c.Args) != 2 && !(len(c.Args) == 4 && c.Is(2, "field")) {
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	var values []kind.Sibling
	// Read the values and the token together. A token that covered a value that is not shown would let the client
	// supersede what it never saw.
	o, raw := c.LookupRaw(key)
	raw = c.Access.WithContext(key, raw)
	switch {
	case o == nil:
	case len(c.Args) == 4 && !hasKind(o, object.Hash):
		c.Fail(command.ErrWrongType)
		return
	case len(c.Args) == 4:
		values = shown(c, kind.FieldValues(o, c.Args[3]))
	case len(o.Kinds()) > 1:
		kindSiblings(c, key, o, raw)
		return
	case o.Kind() != object.String:
		c.Fail(command.ErrWrongType)
		return
	default:
		values = shown(c, kind.Values(o))
	}
	c.Reply.Array(1 + len(values))
	c.Reply.BulkString(kind.Token(key, raw))
	for _, v := range values {
		c.Reply.Array(3)
		c.Reply.Bulk(v.Value)
		writeOrigin(c, v.Dot)
	}
}

// shown returns the siblings that clients may see. The newest is first.
func shown(c *command.Call, values []kind.Sibling) []kind.Sibling {
	if c.Settings.LastWriteWins {
		return values[:min(1, len(values))]
	}
	return values
}

func hasKind(o *object.Object, k object.Kind) bool {
	return slices.ContainsFunc(o.Kinds(), func(have object.KindDot) bool { return have.Kind == k })
}

// writeOrigin writes where and when a value was written.
func writeOrigin(c *command.Call, dot causal.Dot) {
	c.Reply.BulkString(fmt.Sprintf("%016x", uint64(dot.Node)))
	c.Reply.Int(dot.Time.Milliseconds())
}

// kindSiblings is SIBLINGS of a key of several types.
func kindSiblings(c *command.Call, key object.Key, o, raw *object.Object) {
	kinds, values := o.Kinds(), shown(c, kind.Values(o))
	c.Reply.Array(1 + countSiblings(c, o))
	c.Reply.BulkString(kind.Token(key, raw))
	for _, k := range kinds {
		if k.Kind != object.String {
			c.Reply.Array(4)
			c.Reply.Null()
			writeOrigin(c, k.Dot)
			c.Reply.BulkString(k.Kind.String())
			continue
		}
		for _, v := range values {
			c.Reply.Array(4)
			c.Reply.Bulk(v.Value)
			writeOrigin(c, v.Dot)
			c.Reply.BulkString(k.Kind.String())
		}
	}
}

// countSiblings is how many values SIBLINGS shows of a key: those of a string, and one for each other type.
func countSiblings(c *command.Call, o *object.Object) int {
	return len(o.Kinds()) + max(0, len(shown(c, kind.Values(o)))-1)
}

// RESOLVE has three forms:
//
//	RESOLVE key token value              → the key's number of values afterwards; each other type counts as one
//	RESOLVE key token value FIELD field  → the field's number of values afterwards
//	RESOLVE key token KIND type          → the key's number of types afterwards
//
// A reply of 1 means that the conflict is resolved. KIND deletes the other types that the token covers.
//
// As with SET, a deadline of the key or field that the token covers is removed; SET … CONTEXT can replace or keep it.
// KIND leaves it.
func resolve(c *command.Call) {
	key := c.Key(1)
	field, keep := len(c.Args) == 6 && c.Is(4, "field"), len(c.Args) == 5 && c.Is(3, "kind")
	if len(c.Args) != 4 && !field && !keep {
		c.Fail(command.ErrSyntax)
		return
	}
	seen, ok := parseSeen(c, key, c.Args[2])
	switch {
	case !ok:
	case field:
		resolveField(c, key, *seen)
	case keep:
		resolveKind(c, key, *seen)
	default:
		writeString(c, key, c.Args[3], object.NoDeadline, false, seen)
		c.Reply.Int(int64(countSiblings(c, c.Access.Raw(key))))
	}
}

// noteResolved emits the event of SET or HSET. With KIND, which has no such counterpart, it emits "resolve".
func noteResolved(n *command.Notifier) {
	switch {
	case !n.Changed(0):
	case len(n.Args) == 4:
		n.Replaced(0)
		n.Emit(0, pubsub.StringEvents, "set")
	case len(n.Args) == 5:
		n.Emit(0, pubsub.GenericEvents, "resolve")
	default:
		n.EmitFields(0, "hset", func() []string { return []string{string(n.Args[len(n.Args)-1])} })
	}
}

func resolveField(c *command.Call, key object.Key, seen kind.Seen) {
	o := c.Access.Object(key)
	if o != nil && !hasKind(o, object.Hash) {
		c.Fail(command.ErrWrongType)
		return
	}
	kind.SetFieldSeen(beginField(c, key, c.Args[5]), c.Args[5], c.Args[3], seen)
	c.Reply.Int(int64(len(shown(c, kind.FieldValues(c.Access.Raw(key), c.Args[5])))))
}

func resolveKind(c *command.Call, key object.Key, seen kind.Seen) {
	o := c.Access.Object(key)
	keep := kindNamed(c.Args[4])
	switch {
	case keep == object.None:
		c.Fail("ERR unknown type")
		return
	case o == nil || !hasKind(o, keep):
		c.Fail("ERR the key has no value of that type")
		return
	}
	if others := kind.Others(o, keep, seen); len(others) > 0 {
		kind.RemoveSeen(c.Access.Edit(key), others, seen)
	}
	c.Reply.Int(int64(len(c.Access.Object(key).Kinds())))
}

// kindNamed returns the type with a name of the TYPE command, or object.None.
func kindNamed(name []byte) object.Kind {
	for k := object.String; k <= object.Stream; k++ {
		if command.EqualFold(name, k.String()) {
			return k
		}
	}
	return object.None
}

// parseSeen parses a context token of the key. On failure it writes the error reply.
func parseSeen(c *command.Call, key object.Key, token []byte) (*kind.Seen, bool) {
	seen, err := kind.ParseToken(key, token)
	if err == nil {
		err = c.Access.Observe(seen.Context)
	}
	if err != nil {
		FailErr(c, err)
		return nil, false
	}
	return &seen, true
}
