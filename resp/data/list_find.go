package data

import (
	"math"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// LINSERT key BEFORE|AFTER pivot element: the length of the list, 0 when there is none, -1 when the pivot is not in it.
func lInsert(c *command.Call) {
	side := kind.Right
	switch {
	case c.Is(2, "after"):
	case c.Is(2, "before"):
		side = kind.Left
	default:
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.List)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Int(0)
		return
	}
	pivot := kind.SortKeysOf(o, kind.Left, c.Args[3], 1)
	if len(pivot) == 0 {
		c.Reply.Int(-1)
		return
	}
	gap, err := kind.GapNextTo(o, pivot[0], side)
	if err != nil {
		FailErr(c, err)
		return
	}
	kind.Insert(begin(c, key), gap, c.Args[4])
	c.Reply.Int(o.Count(object.List) + 1)
}

// lRemMode: removing all occurrences of a value is idempotent.
func lRemMode(args [][]byte) cluster.Mode {
	if string(args[2]) == "0" {
		return repeatable
	}
	return changes
}

// LREM key count element: the number of elements that were removed, at most count from the left, or -count from the
// right.
func lRem(c *command.Call) {
	limit, ok := c.Int(2)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.List)
	if !ok {
		return
	}
	side := kind.Left
	switch {
	case limit == 0:
		limit = math.MaxInt64
	case limit < 0:
		side, limit = kind.Right, -max(limit, -math.MaxInt64)
	}
	spots := kind.SortKeysOf(o, side, c.Args[3], limit)
	for _, s := range spots {
		kind.RemoveItem(c.Access.Edit(key), s)
	}
	End(c, key)
	countChanges(c, c.Key(1), len(spots))
	c.Reply.Int(int64(len(spots)))
}

const errNoRank = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
	"or use negative to start from the end of the list"

// search holds the options of LPOS.
type search struct {
	rank   int64 // the first match to return, counted from the right if negative
	count  int64 // matches to return; 0: all
	many   bool  // the reply is an array
	maxLen int64 // elements to compare; 0: all
}

// LPOS key element [RANK rank] [COUNT count] [MAXLEN len]: an index, or with COUNT an array of them.
func lPos(c *command.Call) {
	s, ok := parseSearch(c)
	if !ok {
		return
	}
	o, ok := read(c, c.Key(1), object.List)
	if !ok {
		return
	}
	found := s.in(o, c.Args[2])
	if s.many {
		c.Reply.Array(len(found))
	} else if len(found) == 0 {
		c.Reply.Null()
	}
	for _, index := range found {
		c.Reply.Int(index)
	}
}

// parseSearch parses the options of LPOS. On failure it writes the error reply.
func parseSearch(c *command.Call) (s search, ok bool) {
	s = search{rank: 1, count: 1}
	for i := 3; i < len(c.Args); i += 2 {
		more := i+1 < len(c.Args)
		switch {
		case more && c.Is(i, "rank"):
			s.rank, ok = c.Int(i + 1)
			if !ok {
				return s, false
			}
			if s.rank == math.MinInt64 {
				c.Fail(errMinInt64)
				return s, false
			}
			if s.rank == 0 {
				c.Fail(errNoRank)
				return s, false
			}
		case more && c.Is(i, "count"):
			s.many = true
			s.count, ok = positive(c, i+1, "ERR COUNT can't be negative")
			if !ok {
				return s, false
			}
		case more && c.Is(i, "maxlen"):
			s.maxLen, ok = positive(c, i+1, "ERR MAXLEN can't be negative")
			if !ok {
				return s, false
			}
		default:
			c.Fail(command.ErrSyntax)
			return s, false
		}
	}
	return s, true
}

// positive parses argument i as a non-negative integer. Otherwise it replies with failure.
func positive(c *command.Call, i int, failure string) (n int64, ok bool) {
	n, ok = wire.ParseInt(c.Args[i])
	if !ok || n < 0 {
		c.Fail(failure)
		return 0, false
	}
	return n, true
}

// in returns the indexes of the matches.
func (s search) in(o *object.Object, value []byte) (found []int64) {
	side, skip, first, stride := kind.Left, s.rank-1, int64(0), int64(1)
	if s.rank < 0 {
		side, skip, first, stride = kind.Right, -s.rank-1, count(o, object.List)-1, -1
	}
	for before := range kind.Search(o, side, value, s.maxLen) {
		skip--
		if skip >= 0 {
			continue
		}
		found = append(found, first+stride*before)
		if s.count > 0 && int64(len(found)) == s.count {
			break
		}
	}
	return found
}
