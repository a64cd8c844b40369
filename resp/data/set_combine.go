package data

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// Combining sets of one slot is one keyed command, and sees all of them at one time. Of several slots the sets are read one by
// one, each under its own quorum, by the node that the client is connected to; a result is stored by kindred.members.

// members is a set that is read for a combination.
type members interface {
	size() int64
	has(member string) bool
	each(visit func(member string) bool)
}

// combination yields the members of a combination of sets, each once.
type combination func(sets []members, yield func(member string) bool)

// union yields a small union of integers sorted. Intersections and differences have the order of one of their sets.
func union(sets []members, yield func(string) bool) {
	var integers []string
	small := true
	unsortedUnion(sets, func(member string) bool {
		_, small = command.ParseInt([]byte(member))
		small = small && len(integers) < kind.MaxIntset
		integers = append(integers, strings.Clone(member))
		return small
	})
	if !small {
		unsortedUnion(sets, yield)
		return
	}
	slices.SortFunc(integers, kind.CompareIntegers)
	slices.Values(integers)(yield)
}

func unsortedUnion(sets []members, yield func(string) bool) {
	for i, s := range sets {
		stopped := false
		s.each(func(member string) bool {
			before := func(o members) bool { return o.has(member) }
			stopped = !slices.ContainsFunc(sets[:i], before) && !yield(member)
			return !stopped
		})
		if stopped {
			return
		}
	}
}

func intersection(sets []members, yield func(string) bool) {
	sets = slices.Clone(sets)
	slices.SortStableFunc(sets, func(a, b members) int { return int(min(max(a.size()-b.size(), -1), 1)) })
	sets[0].each(func(member string) bool {
		lacks := func(o members) bool { return !o.has(member) }
		return slices.ContainsFunc(sets[1:], lacks) || yield(member)
	})
}

func difference(sets []members, yield func(string) bool) {
	sets[0].each(func(member string) bool {
		has := func(o members) bool { return o.has(member) }
		return slices.ContainsFunc(sets[1:], has) || yield(member)
	})
}

// heldSet is a set in the store, nil for a key that does not exist.
type heldSet struct {
	*object.Object
	looks *kind.Lookup
}

func newHeldSet(o *object.Object) heldSet { return heldSet{o, kind.NewLookup(o, object.Set)} }

func (s heldSet) size() int64 { return count(s.Object, object.Set) }

func (s heldSet) has(member string) bool { return s.looks.Has(member) }

func (s heldSet) each(visit func(string) bool) {
	if s.Object == nil {
		return
	}
	for el := range kind.All(s.Object, object.Set) {
		if !visit(el.Name) {
			return
		}
	}
}

// readSets are those of the keys from argument i on. Without ok the error is the reply.
func readSets(c *command.Call, i int) (out []members, ok bool) {
	for ; i < len(c.Args); i++ {
		o, ok := read(c, c.Key(i), object.Set)
		if !ok {
			return nil, false
		}
		out = append(out, newHeldSet(o))
	}
	return out, true
}

// SUNION, SINTER and SDIFF key [key ...] in one slot.
func combined(how combination) func(*command.Call) {
	return func(c *command.Call) {
		sets, ok := readSets(c, 1)
		if !ok {
			return
		}
		replyList(c, -1, c.Reply.Set, func(add func()) {
			how(sets, func(member string) bool {
				c.Reply.BulkString(member)
				add()
				return true
			})
		})
	}
}

// storeMode: a destination that is among the sources is another set when the command runs again.
func storeMode(args [][]byte) cluster.Mode {
	if slices.ContainsFunc(args[2:], func(key []byte) bool { return bytes.Equal(key, args[1]) }) {
		return changes
	}
	return repeatable
}

// SUNIONSTORE, SINTERSTORE and SDIFFSTORE destination key [key ...] in one slot.
func combinedInto(how combination) func(*command.Call) {
	return func(c *command.Call) {
		sets, ok := readSets(c, 2)
		if !ok {
			return
		}
		if storeMany(c, c.Key(1), how, sets) {
			return
		}
		var result [][]byte
		how(sets, func(member string) bool {
			result = append(result, []byte(member))
			return true
		})
		store(c, c.Key(1), result)
	}
}

// manyMembers is from how many on a result is not gathered where that is not needed.
const manyMembers = 4096

// storeMany is store for results that may be large. It reports false, and does nothing, where they are small, and where other nodes are to be told of
// all members.
func storeMany(c *command.Call, key object.Key, how combination, sets []members) bool {
	if !slices.ContainsFunc(sets, func(s members) bool { return s.size() > manyMembers }) || !c.Access.Sole() {
		return false
	}
	enough, n := 0, int64(0)
	how(sets, func(string) bool {
		enough++
		return enough < manyMembers
	})
	if enough < manyMembers {
		return false
	}
	filled := c.Access.Fill(key, func(yield func(object.CellName, []byte) bool) {
		how(sets, func(member string) bool {
			n++
			return yield(kind.MemberCell(member), nil)
		})
	})
	if filled {
		c.Reply.Int(n)
	}
	return filled
}

// store makes a key the set of some members, or removes it when there are none, and replies with their number.
func store(c *command.Call, key object.Key, result [][]byte) {
	if len(result) > 0 || c.Access.Object(key) != nil || c.Access.Expired(key) {
		e := c.Access.Edit(key)
		kind.Clear(e)
		for _, member := range result {
			kind.AddMember(e, member)
		}
	}
	c.Reply.Int(int64(len(result)))
}

// kindred.members key [member ...]
func storeMembers(c *command.Call) {
	result := make([][]byte, len(c.Args)-2)
	for i := range result {
		result[i] = []byte(string(c.Args[2+i]))
	}
	store(c, c.Key(1), result)
}

// SINTERCARD numkeys key [key ...] [LIMIT limit], in one slot.
func sInterCard(c *command.Call) {
	keys, _ := command.Numbered(c.Args, 1, c.Spec().Name)
	limit, fault := parseLimit(c.Args[2+keys:])
	if fault != "" {
		c.Fail(fault)
		return
	}
	var sets []members
	for i := range keys {
		o, ok := read(c, c.Key(2+i), object.Set)
		if !ok {
			return
		}
		sets = append(sets, newHeldSet(o))
	}
	c.Reply.Int(common(sets, limit))
}

// common is how many members sets have in common, up to a limit.
func common(sets []members, limit int64) (n int64) {
	intersection(sets, func(string) bool {
		n++
		return n < limit
	})
	return n
}

// parseLimit reads what stands behind the keys of SINTERCARD.
func parseLimit(args [][]byte) (limit int64, fault string) {
	limit = math.MaxInt64
	for ; len(args) > 0; args = args[2:] {
		if len(args) < 2 || !command.EqualFold(args[0], "limit") {
			return 0, command.ErrSyntax
		}
		n, ok := command.ParseInt(args[1])
		if !ok || n < 0 {
			return 0, "ERR LIMIT can't be negative"
		}
		if limit = n; n == 0 {
			limit = math.MaxInt64
		}
	}
	return limit, ""
}

// misnumberedSets replies to SINTERCARD with a number of keys that cannot be.
func misnumberedSets(r *command.Request) {
	if n, ok := command.ParseInt(r.Args[1]); ok && n > 0 {
		r.Fail("ERR Number of keys can't be greater than number of args")
		return
	}
	r.Fail(errNumKeys)
}
