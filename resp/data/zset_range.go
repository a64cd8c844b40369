package data

import (
	"iter"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

const (
	errScoreRange  = "ERR min or max is not a float"
	errMemberRange = "ERR min or max not valid string range item"
)

// ordering is what a range of a sorted set is given by.
type ordering uint8

const (
	byAny ordering = iota // what the options say, ranks when they say nothing
	byRank
	byScore
	byMember
)

// bounds are the two ends of a range.
type bounds struct {
	by          ordering
	first, last int64
	scores      [2]kind.Reach[float64]
	members     kind.MemberRange
}

// parseBounds parses the ends of a range. Except for ranks, the lower one comes first.
func parseBounds(by ordering, low, high []byte) (b bounds, failure string) {
	b.by = by
	var first, last bool
	switch by {
	case byScore:
		b.scores[0], first = kind.ParseReach(low)
		b.scores[1], last = kind.ParseReach(high)
		failure = errScoreRange
	case byMember:
		b.members.Low, first = kind.ParseMemberReach(low)
		b.members.High, last = kind.ParseMemberReach(high)
		failure = errMemberRange
	default:
		b.first, first = wire.ParseInt(low)
		b.last, last = wire.ParseInt(high)
		failure = command.ErrNotInteger
	}
	if first && last {
		failure = ""
	}
	return b, failure
}

// in resolves a range of scores or members in a sorted set.
func (b *bounds) in(o *object.Object, reverse bool) kind.SortKeyRange {
	if b.by == byScore {
		return kind.RangeOfScores(b.scores[0], b.scores[1])
	}
	return kind.RangeOfMembers(o, b.members, reverse)
}

// rangeQuery holds the arguments of a command of the ZRANGE family.
type rangeQuery struct {
	bounds
	reverse, scores bool
	xx              bool  // a missing key is null, not empty
	skip, limit     int64 // a negative limit is none
}

// rangeKind holds the options that such a command's name implies.
type rangeKind struct {
	by      ordering
	reverse bool
	// free says that the direction may be given as an option.
	free bool
}

// parseRange reads the arguments from the first end of the range on.
func parseRange(args [][]byte, is rangeKind, stores bool) (q rangeQuery, failure string) {
	q, failure = rangeOptions(args[2:], is, stores)
	if failure != "" {
		return q, failure
	}
	low, high := args[0], args[1]
	if q.reverse && q.by != byRank {
		low, high = high, low
	}
	q.bounds, failure = parseBounds(q.by, low, high)
	return q, failure
}

func rangeOptions(args [][]byte, is rangeKind, stores bool) (q rangeQuery, failure string) {
	q.by, q.reverse, q.limit = is.by, is.reverse, -1
	for i := 0; i < len(args); i++ {
		switch left := len(args) - i - 1; {
		case !stores && command.EqualFold(args[i], "withscores"):
			q.scores = true
		case !stores && command.EqualFold(args[i], "xx"):
			q.xx = true
		case command.EqualFold(args[i], "limit") && left >= 2:
			var ok, also bool
			q.skip, ok = wire.ParseInt(args[i+1])
			q.limit, also = wire.ParseInt(args[i+2])
			if !ok || !also {
				return q, command.ErrNotInteger
			}
			i += 2
		case is.free && !q.reverse && command.EqualFold(args[i], "rev"):
			q.reverse = true
		case q.by == byAny && command.EqualFold(args[i], "bylex"):
			q.by = byMember
		case q.by == byAny && command.EqualFold(args[i], "byscore"):
			q.by = byScore
		default:
			return q, command.ErrSyntax
		}
	}
	if q.by == byAny {
		q.by = byRank
	}
	if q.by == byRank {
		q.skip = 0 // LIMIT with a count of -1 is taken, and has no effect, as in Redis
	}
	switch {
	case q.limit != -1 && q.by == byRank:
		return q, "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	case q.scores && q.by == byMember:
		return q, "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	}
	return q, ""
}

// each visits the matching members of a sorted set, which is nil if the key does not exist.
func (q *rangeQuery) each(o *object.Object, visit func(kind.SortKey) bool) {
	r, skip, limit := kind.AllSortKeys, q.skip, q.limit
	switch {
	case o == nil || skip < 0:
		limit = 0
	case q.by == byRank:
		skip, limit = kind.RankWindow(o.Count(object.ZSet), q.first, q.last)
	default:
		r = q.in(o, q.reverse)
	}
	kind.Between(o, object.ZSet, r, q.reverse, skip, limit)(visit)
}

// count returns the number of members that each visits, or -1 if only a scan can tell.
func (q *rangeQuery) count(o *object.Object) int64 {
	if o == nil || q.by != byRank {
		return -1
	}
	_, n := kind.RankWindow(o.Count(object.ZSet), q.first, q.last)
	return n
}

// of is each as an iterator.
func (q *rangeQuery) of(o *object.Object) iter.Seq[kind.SortKey] {
	return func(yield func(kind.SortKey) bool) { q.each(o, yield) }
}

// ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES] [XX], and the older commands for it.
func zRange(is rangeKind) func(*command.Call) {
	return func(c *command.Call) {
		q, failure := parseRange(c.Args[2:], is, false)
		if failure != "" {
			c.Fail(failure)
			return
		}
		o, ok := read(c, c.Key(1), object.ZSet)
		if !ok {
			return
		}
		if o == nil && q.xx {
			c.Reply.NullArray()
			return
		}
		replyList(c, q.count(o), func(n int) { pairs(c, n, q.scores) }, func(add func()) {
			scores := q.scores // the visitor is on the heap, and would take q there
			q.each(o, func(s kind.SortKey) bool {
				if scores {
					pair(c, s.Member(), s.Score())
				} else {
					c.Reply.BulkString(s.Member())
				}
				add()
				return true
			})
		})
	}
}

// pairs begins a list of members, or of members with scores, for which pair is then called.
func pairs(c *command.Call, n int, scores bool) {
	if scores && c.Reply.Proto != 3 {
		n *= 2
	}
	c.Reply.Array(n)
}

// pair replies with a member and its score.
func pair(c *command.Call, member string, score float64) {
	if c.Reply.Proto == 3 {
		c.Reply.Array(2)
	}
	c.Reply.BulkString(member)
	c.Reply.Double(score)
}

// ZRANGESTORE destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count], both keys in one slot.
func zRangeStore(c *command.Call) {
	q, failure := parseRange(c.Args[3:], rangeKind{free: true}, true)
	if failure != "" {
		c.Fail(failure)
		return
	}
	o, ok := read(c, c.Key(2), object.ZSet)
	if !ok {
		return
	}
	var result []scoredMember
	for s := range q.of(o) {
		result = append(result, scoredMember{s.Member(), s.Score()})
	}
	storeScored(c, c.Key(1), result)
}

// zRangeStoreMode: the command is not idempotent if the destination is the source.
func zRangeStoreMode(args [][]byte) cluster.Mode {
	if string(args[1]) == string(args[2]) {
		return changes
	}
	return repeatable
}
