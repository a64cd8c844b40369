package data

import (
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

const (
	errNoScore = "ERR resulting score is not a number (NaN)"
	errNoFloat = "ERR value is not a valid float"
)

// additionRules are the options of ZADD.
type additionRules struct {
	nx, xx, gt, lt, ch, incr bool
	pairs                    int // the argument at which the scores and members begin
}

// enable turns an option on, and reports whether word is one.
func (r *additionRules) enable(word []byte) bool {
	switch {
	case len(word) == 0 || word[0] <= '9': // a score
		return false
	case command.EqualFold(word, "nx"):
		r.nx = true
	case command.EqualFold(word, "xx"):
		r.xx = true
	case command.EqualFold(word, "gt"):
		r.gt = true
	case command.EqualFold(word, "lt"):
		r.lt = true
	case command.EqualFold(word, "ch"):
		r.ch = true
	case command.EqualFold(word, "incr"):
		r.incr = true
	default:
		return false
	}
	return true
}

// parseAddition reads the options.
func parseAddition(args [][]byte) (r additionRules, failure string) {
	for r.pairs = 2; r.pairs < len(args); r.pairs++ {
		if known := r.enable(args[r.pairs]); !known {
			break
		}
	}
	rest := len(args) - r.pairs
	switch {
	case rest == 0 || rest%2 != 0:
		return r, command.ErrSyntax
	case r.nx && r.xx:
		return r, "ERR XX and NX options at the same time are not compatible"
	case (r.gt && r.nx) || (r.lt && r.nx) || (r.gt && r.lt):
		return r, "ERR GT, LT, and/or NX options at the same time are not compatible"
	case r.incr && rest > 2:
		return r, "ERR INCR option supports a single increment-element pair"
	}
	return r, ""
}

// zAddMode: INCR and NX are not idempotent.
func zAddMode(args [][]byte) cluster.Mode {
	if r, failure := parseAddition(args); failure == "" && (r.incr || r.nx) {
		return changes
	}
	return repeatable
}

// ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]: the number of new members, with CH also of
// changed ones, or with INCR the score. An unchanged score is written again, so that the member wins over a concurrent
// removal.
func zAdd(c *command.Call) {
	rules, failure := parseAddition(c.Args)
	if failure != "" {
		c.Fail(failure)
		return
	}
	list := slices.Grow(make([]scoreOf, 0, 1), (len(c.Args)-rules.pairs)/2)
	for i := rules.pairs; i < len(c.Args); i += 2 {
		score, ok := score(c, i)
		if !ok {
			return
		}
		list = append(list, scoreOf{c.Args[i+1], score})
	}
	addScores(c, rules, list)
}

// ZINCRBY key increment member. Increments made on several nodes at once add up.
func zIncrBy(c *command.Call) {
	if delta, ok := score(c, 2); ok {
		addScores(c, additionRules{incr: true}, []scoreOf{{c.Args[3], delta}})
	}
}

// score parses argument i as a score. On failure it writes the error reply.
func score(c *command.Call, i int) (score float64, ok bool) {
	score, ok = kind.ParseScore(c.Args[i])
	if !ok {
		c.Fail(errNoFloat)
	}
	return score, ok
}

// scoreOf is a member to be added, and its score or what to add to it.
type scoreOf struct {
	member []byte
	score  float64
}

// addScores adds members with their scores by the rules, and replies.
func addScores(c *command.Call, rules additionRules, list []scoreOf) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.ZSet)
	if !ok {
		return
	}
	added, changed, shown, done := int64(0), int64(0), 0.0, false
	untouched := touches(c, key)
	var e *object.Edit
	for _, m := range list {
		member, score := m.member, m.score
		before, present := scoreBefore(c, key, o, member)
		after := score
		if present && rules.incr && !rules.nx {
			after = before + score
			if math.IsNaN(after) {
				c.Fail(errNoScore)
				return
			}
		}
		if (present && (rules.nx || (rules.gt && after <= before) || (rules.lt && after >= before))) ||
			(!present && rules.xx) {
			continue
		}
		if e == nil {
			e = begin(c, key)
			e.Expect(len(list))
		}
		if rules.incr {
			kind.AddToScore(e, member, score)
		} else {
			kind.SetScore(e, member, score)
		}
		shown, done = after, true
		switch {
		case !present:
			added++
		case before != after:
			changed++
		}
	}
	if added+changed == 0 {
		markRedundant(c, key, untouched)
	}
	countChanges(c, key, added+changed)
	switch {
	case rules.incr && done:
		c.Reply.Double(shown)
	case rules.incr:
		c.Reply.Null()
	case rules.ch:
		c.Reply.Int(added + changed)
	default:
		c.Reply.Int(added)
	}
}

// scoreBefore is the score of a member before the command writes it. o is the sorted set at the start of the command.
func scoreBefore(c *command.Call, key object.Key, o *object.Object, member []byte) (float64, bool) {
	if e := c.Access.Edited(key); e != nil {
		return kind.ScoreIn(e, member)
	}
	return kind.Score(o, member)
}

// ZREM key member [member ...]: the number of members removed.
func zRem(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.ZSet)
	if !ok {
		return
	}
	removed := int64(0)
	for _, member := range c.Args[2:] {
		// Start the edit only for an existing member, because an edit must not be empty.
		if !kind.HasScored(o, member) {
			continue
		}
		if kind.RemoveScored(c.Access.Edit(key), member) {
			removed++
		}
	}
	End(c, key)
	countChanges(c, key, removed)
	c.Reply.Int(removed)
}

// ZREMRANGEBYRANK key start stop
func zRemRangeByRank(c *command.Call) { removeRange(c, byRank) }

// ZREMRANGEBYSCORE key min max
func zRemRangeByScore(c *command.Call) { removeRange(c, byScore) }

// ZREMRANGEBYLEX key min max
func zRemRangeByLex(c *command.Call) { removeRange(c, byMember) }

func removeRange(c *command.Call, by ordering) {
	bounds, failure := parseBounds(by, c.Args[2], c.Args[3])
	if failure != "" {
		c.Fail(failure)
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.ZSet)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Int(0)
		return
	}
	q := rangeQuery{bounds: bounds, limit: -1}
	var found []kind.SortKey
	for s := range q.of(o) {
		found = append(found, s)
		if len(found) == longRange {
			if removed := removeMost(c, key, o, &q); removed > 0 {
				c.Reply.Int(removed)
				return
			}
		}
	}
	removeScored(c, key, found)
	c.Reply.Int(int64(len(found)))
}

// longRange is the number of members from which a range is worth counting before it is removed.
const longRange = 100

// removeMost removes a range if that is most of its sorted set, and returns the number of members removed.
func removeMost(c *command.Call, key object.Key, o *object.Object, q *rangeQuery) int64 {
	first, n := kind.RankWindow(o.Count(object.ZSet), q.first, q.last)
	if q.by != byRank {
		r := q.in(o, false)
		first, n = kind.RankOf(o, object.ZSet, r.From), kind.CountBetween(o, object.ZSet, r)
	}
	e := c.Access.Edit(key)
	if !kind.RetainPays(e, o, n) {
		return 0
	}
	kind.Retain(e, o, object.ZSet, kind.Between(o, object.ZSet, kind.AllSortKeys, false, 0, first),
		kind.Between(o, object.ZSet, kind.AllSortKeys, false, first+n, -1))
	kind.End(e)
	e.Count(int(n))
	return n
}

func removeScored(c *command.Call, key object.Key, found []kind.SortKey) {
	if len(found) == 0 {
		return
	}
	e := c.Access.EditMany(key, len(found))
	if e == nil {
		return
	}
	kind.RemoveBySortKey(e, found)
	kind.End(e)
	e.Count(len(found))
}
