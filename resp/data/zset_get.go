package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// ZCARD key
func zCard(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.ZSet); ok {
		c.Reply.Int(count(o, object.ZSet))
	}
}

// ZSCORE key member
func zScore(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.ZSet); ok {
		scoreOrNull(c, o, c.Args[2])
	}
}

func scoreOrNull(c *command.Call, o *object.Object, member []byte) {
	if score, ok := kind.Score(o, member); ok {
		c.Reply.Double(score)
		return
	}
	c.Reply.Null()
}

// ZMSCORE key member [member ...]
func zMScore(c *command.Call) {
	o, ok := read(c, c.Key(1), object.ZSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		scoreOrNull(c, o, member)
	}
}

// ZCOUNT key min max
func zCount(c *command.Call) { countRange(c, byScore) }

// ZLEXCOUNT key min max
func zLexCount(c *command.Call) { countRange(c, byMember) }

func countRange(c *command.Call, by ordering) {
	b, failure := parseBounds(by, c.Args[2], c.Args[3])
	if failure != "" {
		c.Fail(failure)
		return
	}
	o, ok := read(c, c.Key(1), object.ZSet)
	switch {
	case !ok:
	case o == nil:
		c.Reply.Int(0)
	default:
		c.Reply.Int(kind.CountBetween(o, object.ZSet, b.in(o, false)))
	}
}

// ZRANK and ZREVRANK key member [WITHSCORE]
func zRank(reverse bool) func(*command.Call) {
	return func(c *command.Call) {
		scores := len(c.Args) == 4
		switch {
		case len(c.Args) > 4:
			c.Fail(command.WrongArity(c.Spec()))
			return
		case scores && !c.Is(3, "withscore"):
			c.Fail(command.ErrSyntax)
			return
		}
		o, ok := read(c, c.Key(1), object.ZSet)
		if !ok {
			return
		}
		score, present := kind.Score(o, c.Args[2])
		switch {
		case !present && scores:
			c.Reply.NullArray()
			return
		case !present:
			c.Reply.Null()
			return
		}
		rank := kind.RankOf(o, object.ZSet, kind.ScoreSortKey(score, string(c.Args[2])))
		if reverse {
			rank = o.Count(object.ZSet) - 1 - rank
		}
		if scores {
			c.Reply.Array(2)
		}
		c.Reply.Int(rank)
		if scores {
			c.Reply.Double(score)
		}
	}
}

// ZSCAN key cursor [MATCH pattern] [COUNT count]. A small sorted set is returned in one call, in score order.
func zScan(c *command.Call) {
	scanOf(c, object.ZSet, 2, func(_ *object.Object, el kind.Element, named bool) {
		if named {
			c.Reply.BulkString(el.Name)
			return
		}
		scannedScore(c, el.Name, el.Score())
	})
}

func scannedScore(c *command.Call, member string, score float64) {
	c.Reply.BulkString(member)
	c.Reply.Bulk(resp.AppendDouble(nil, score))
}

// ZRANDMEMBER key [count [WITHSCORES]]
func zRandMember(c *command.Call) {
	if len(c.Args) == 2 {
		randomElement(c, object.ZSet, math.MaxInt)
		return
	}
	n, ok := randomCount(c, 2)
	if !ok {
		return
	}
	scores := len(c.Args) == 4 && c.Is(3, "withscores")
	switch {
	case len(c.Args) > 3 && !scores:
		c.Fail(command.ErrSyntax)
		return
	case scores && n > math.MaxInt64/2: // the reply would be twice as long
		c.Fail(errOutOfRange)
		return
	}
	o, ok := read(c, c.Key(1), object.ZSet)
	if !ok {
		return
	}
	found, ok := gatherDrawn(c, func(add func() bool) {
		if o == nil {
			return
		}
		for el := range kind.Draw(c.Rand(), o, object.ZSet, max(n, -n), n < 0) {
			if scores {
				pair(c, el.Name, el.Score())
			} else {
				c.Reply.BulkString(el.Name)
			}
			if !add() {
				return
			}
		}
	})
	if !ok {
		return
	}
	pairs(c, found.n, scores)
	found.send(c)
}
