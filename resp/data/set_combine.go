package data

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// Combining sets of one slot is one keyed command, which sees a snapshot of all of them.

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
		_, small = wire.ParseInt([]byte(member))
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
		misses := func(o members) bool { return !o.has(member) }
		return slices.ContainsFunc(sets[1:], misses) || yield(member)
	})
}

func difference(sets []members, yield func(string) bool) {
	sets[0].each(func(member string) bool {
		has := func(o members) bool { return o.has(member) }
		return slices.ContainsFunc(sets[1:], has) || yield(member)
	})
}

// localSet is a set in the store. Its object is nil if the key does not exist.
type localSet struct {
	*object.Object
	lookup *kind.Lookup
}

func newLocalSet(o *object.Object) localSet { return localSet{o, kind.NewLookup(o, object.Set)} }

func (s localSet) size() int64 { return count(s.Object, object.Set) }

func (s localSet) has(member string) bool { return s.lookup.Has(member) }

func (s localSet) each(visit func(string) bool) {
	if s.Object == nil {
		return
	}
	for el := range kind.All(s.Object, object.Set) {
		if !visit(el.Name) {
			return
		}
	}
}

// readSets reads the sets of the keys from argument i up to end. On failure it writes the error reply.
func readSets(c *command.Call, i, end int) (out []members, ok bool) {
	for ; i < end; i++ {
		o, ok := read(c, c.Key(i), object.Set)
		if !ok {
			return nil, false
		}
		out = append(out, newLocalSet(o))
	}
	return out, true
}

// SUNION, SINTER and SDIFF key [key ...] in one slot.
func combined(how combination) func(*command.Call) {
	return func(c *command.Call) {
		sets, ok := readSets(c, 1, len(c.Args))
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

// storeMode: the command is not idempotent if the destination is also a source.
func storeMode(args [][]byte) cluster.Mode {
	if slices.ContainsFunc(args[2:], func(key []byte) bool { return bytes.Equal(key, args[1]) }) {
		return changes
	}
	return repeatable
}

// SUNIONSTORE, SINTERSTORE and SDIFFSTORE destination key [key ...] in one slot.
func combinedInto(how combination) func(*command.Call) {
	return func(c *command.Call) {
		sets, ok := readSets(c, 2, len(c.Args))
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

// manyMembers is the size from which a result is streamed into the store, if possible, instead of collected in memory.
const manyMembers = 4096

// storeMany is store for large results on a standalone node. It does nothing and reports false if the result is small,
// or if its members must be replicated.
func storeMany(c *command.Call, key object.Key, how combination, sets []members) bool {
	if !slices.ContainsFunc(sets, func(s members) bool { return s.size() > manyMembers }) || !c.Access.Standalone() {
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
	filled := c.Access.BulkLoad(key, func(yield func(object.CellName, []byte) bool) {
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

// store sets a key to a set of members, or deletes it if there are none, and replies with their number.
func store(c *command.Call, key object.Key, result [][]byte) {
	if len(result) > 0 || c.Access.Object(key) != nil || c.Access.Expired(key) {
		e := c.Access.EditMany(key, len(result))
		if e == nil {
			return
		}
		kind.Clear(e)
		e.Expect(len(result))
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

// SINTERCARD, SUNIONCARD and SDIFFCARD numkeys key [key ...] [LIMIT limit]. SUNIONCARD's APPROX counts exactly too.
func combinedCount(how combination, takesApprox bool) func(*command.Call) {
	return func(c *command.Call) {
		keys, _ := command.Numbered(c.Args, 1, c.Spec().Name)
		limit, failure := parseLimit(c.Args[2+keys:], takesApprox)
		if failure != "" {
			c.Fail(failure)
			return
		}
		sets, ok := readSets(c, 2, 2+keys)
		if !ok {
			return
		}
		n := int64(0)
		how(sets, func(string) bool {
			n++
			return n < limit
		})
		c.Reply.Int(n)
	}
}

// parseLimit parses the options of such a command.
func parseLimit(args [][]byte, takesApprox bool) (limit int64, failure string) {
	limit = math.MaxInt64
	for ; len(args) > 0; args = args[1:] {
		if takesApprox && command.EqualFold(args[0], "approx") {
			continue
		}
		if len(args) < 2 || !command.EqualFold(args[0], "limit") {
			return 0, command.ErrSyntax
		}
		args = args[1:]
		n, ok := wire.ParseInt(args[0])
		if !ok || n < 0 {
			return 0, "ERR LIMIT can't be negative"
		}
		limit = cmp.Or(n, math.MaxInt64)
	}
	return limit, ""
}

// misnumberedSets replies to such a command with an invalid numkeys.
func misnumberedSets(r *command.Request) {
	if n, ok := wire.ParseInt(r.Args[1]); ok && n > 0 {
		r.Fail("ERR Number of keys can't be greater than number of args")
		return
	}
	r.Fail(errNumKeys)
}
