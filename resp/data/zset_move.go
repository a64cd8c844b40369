package data

import (
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// zsetMoveSpecs returns the commands that move members from one sorted set to another.
func zsetMoveSpecs() []command.Spec {
	specs := []command.Spec{
		{
			Name: "zmove", Usage: "<source> <destination> (MIN|MAX|BYSCORE (<min> <max>)) [COUNT <count>]",
			Arity: -4, Run: zMove, Notify: noteScoredMove,
			Summary: "Moves the members at one end of a sorted set, or those in a range of scores, to another.",
		},
		{
			Name: "zmovemember", Usage: "<source> <destination> [NX|XX] MEMBERS (<nummembers> <member> ...)",
			Arity: -6, Run: zMoveMember, Notify: noteScoredMove,
			Summary: "Moves named members of a sorted set to another, with their scores.",
		},
	}
	for i := range specs {
		s := &specs[i]
		s.Flags, s.Mode, s.InPlace = command.WriteFlag|command.DenyOOM, changes, true
		s.FirstKey, s.LastKey, s.KeyStep, s.KeyFlags = 1, 2, 1, scoredMoveKeys
		s.Complexity = scoredMoveComplexity
		*s = s.WithDefaults(command.CatSortedSet, "sorted-set", "8.12.0")
	}
	return specs
}

var scoredMoveKeys = []command.KeyFlags{
	command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyRW | command.KeyUpdate,
}

const scoredMoveComplexity = "O(M*log(N)) where N is the size of the larger set and M the number of members moved."

// ZMOVE source destination MIN | MAX | BYSCORE min max [COUNT count]
func zMove(c *command.Call) {
	q, failure := parseScoredMove(c.Spec(), c.Args[3:])
	if failure != "" {
		c.Fail(failure)
		return
	}
	moveScored(c, func(source, _ *object.Object) []kind.SortKey { return slices.Collect(q.of(source)) })
}

// parseScoredMove parses the arguments of ZMOVE after the keys.
func parseScoredMove(spec *command.Spec, args [][]byte) (q rangeQuery, failure string) {
	q = rangeQuery{bounds: allScores, limit: 1}
	options := args[1:]
	switch {
	case command.EqualFold(args[0], "min"):
	case command.EqualFold(args[0], "max"):
		q.reverse = true
	case !command.EqualFold(args[0], "byscore"):
		return q, command.ErrSyntax
	case len(args) < 3:
		return q, command.WrongArity(spec)
	default:
		q.limit, options = math.MaxInt64, args[3:]
		if q.bounds, failure = parseBounds(byScore, args[1], args[2]); failure != "" {
			return q, failure
		}
	}
	q.limit, failure = parseMoveCount(options, q.limit)
	return q, failure
}

var allScores, _ = parseBounds(byScore, []byte("-inf"), []byte("+inf"))

// parseMoveCount parses [COUNT count].
func parseMoveCount(args [][]byte, byDefault int64) (count int64, failure string) {
	switch {
	case len(args) == 0:
		return byDefault, ""
	case len(args) != 2 || !command.EqualFold(args[0], "count"):
		return 0, command.ErrSyntax
	}
	if count, ok := wire.ParseInt(args[1]); ok && count > 0 {
		return count, ""
	}
	return 0, errCount
}

// ZMOVEMEMBER source destination [NX | XX] MEMBERS nummembers member [member ...]
func zMoveMember(c *command.Call) {
	q, failure := parseNamedMove(c.Args[3:])
	if failure != "" {
		c.Fail(failure)
		return
	}
	moveScored(c, func(source, target *object.Object) (chosen []kind.SortKey) {
		seen := make(map[string]bool, len(q.members))
		for _, member := range q.members {
			score, found := kind.Score(source, member)
			if !found || seen[string(member)] || (q.nx || q.xx) && kind.HasScored(target, member) == q.nx {
				continue
			}
			seen[string(member)] = true
			chosen = append(chosen, kind.ScoreSortKey(score, string(member)))
		}
		return chosen
	})
}

// namedMove holds the arguments of ZMOVEMEMBER after the keys. NX and XX are about the destination.
type namedMove struct {
	nx, xx  bool
	members [][]byte
}

func parseNamedMove(args [][]byte) (q namedMove, failure string) {
	for i := 0; i < len(args); i++ {
		switch {
		case !q.nx && command.EqualFold(args[i], "nx"):
			q.nx = true
		case !q.xx && command.EqualFold(args[i], "xx"):
			q.xx = true
		case q.members == nil && i+1 < len(args) && command.EqualFold(args[i], "members"):
			n, ok := wire.ParseInt(args[i+1])
			if !ok || n < 1 {
				return q, "ERR Number of members must be a positive integer"
			}
			if n > int64(len(args)-i-2) {
				return q, "ERR The `num-members` parameter must match the number of arguments"
			}
			q.members = args[i+2:][:n]
			i += 1 + int(n)
		default:
			return q, command.ErrSyntax
		}
	}
	switch {
	case q.members == nil:
		return q, "ERR Mandatory argument MEMBERS is missing"
	case q.nx && q.xx:
		return q, "ERR XX and NX options at the same time are not compatible"
	}
	return q, ""
}

// moveScored moves the members that choose returns from the first key to the second, which is nil if it is missing. It
// replies with them and their scores, or with null if there are none.
func moveScored(c *command.Call, choose func(source, target *object.Object) []kind.SortKey) {
	from, to := c.Key(1), c.Key(2)
	source, ok := readForUpdate(c, from, object.ZSet)
	if !ok {
		return
	}
	var target *object.Object
	var moved []kind.SortKey
	if source != nil && from != to {
		if target, ok = readForUpdate(c, to, object.ZSet); !ok {
			return
		}
		moved = choose(source, target)
	}
	if len(moved) == 0 {
		c.Reply.NullArray()
		return
	}
	removeScored(c, from, moved)
	addMoved(c, to, target, moved)
	writeScored(c, moved)
}

// addMoved gives members their scores in a sorted set, which is o at the start of the command.
func addMoved(c *command.Call, key object.Key, o *object.Object, moved []kind.SortKey) {
	untouched, changed := touches(c, key), 0
	e := c.Access.EditMany(key, len(moved))
	if e == nil {
		return
	}
	kind.Begin(e)
	e.Expect(len(moved))
	for _, s := range moved {
		member := []byte(s.Member())
		if before, present := scoreBefore(c, key, o, member); !present || before != s.Score() {
			changed++
		}
		kind.SetScore(e, member, s.Score())
	}
	if changed == 0 {
		markRedundant(c, key, untouched)
	}
	countChanges(c, key, changed)
}

func noteScoredMove(n *command.Notifier) {
	if !n.Changed(0) {
		return
	}
	name := "zrem"
	switch {
	case n.Is(3, "min"):
		name = "zpopmin"
	case n.Is(3, "max"):
		name = "zpopmax"
	}
	n.Begin(1)
	n.Emit(0, pubsub.SortedSetEvents, name)
	n.Emptied(0)
	if n.Changed(1) {
		n.Emit(1, pubsub.SortedSetEvents, "zadd")
	}
}
