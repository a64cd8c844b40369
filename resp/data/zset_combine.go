package data

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// ZUNIONSTORE and the like, whose destination precedes numkeys, are rewritten to kindred.combine, whose keys are
// adjacent. Only older nodes use kindred.scores and kindred.ranked.

// readLocal reads the sets of a range of arguments. On failure it writes the error reply.
func readLocal(c *command.Call, from, to int) (sets []scores, ok bool) {
	for i := from; i <= to; i++ {
		o := c.Lookup(c.Key(i))
		s := localScores{o, object.ZSet}
		if o != nil {
			s.kind = o.Kind()
		}
		if s.kind != object.ZSet && s.kind != object.Set {
			c.Fail(command.ErrWrongType)
			return nil, false
		}
		sets = append(sets, s)
	}
	return sets, true
}

// ZUNION, ZINTER and ZDIFF numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | MAX] [WITHSCORES], in one
// slot.
func merged(how merger) func(*command.Call) {
	return func(c *command.Call) {
		keys, _ := command.Numbered(c.Args, 1, c.Spec().Name)
		sets, ok := readLocal(c, 2, 1+keys)
		if !ok {
			return
		}
		q, failure := parseMerge(c.Args[2+keys:], how, keys, false, false)
		if failure != "" {
			c.Fail(failure)
			return
		}
		writeMerged(&c.Reply, &q, sets)
	}
}

// ZINTERCARD numkeys key [key ...] [LIMIT limit], in one slot.
func zInterCard(c *command.Call) {
	keys, _ := command.Numbered(c.Args, 1, c.Spec().Name)
	sets, ok := readLocal(c, 2, 1+keys)
	if !ok {
		return
	}
	q, failure := parseMerge(c.Args[2+keys:], mergeInter, keys, false, true)
	if failure != "" {
		c.Fail(failure)
		return
	}
	c.Reply.Int(q.count(sets))
}

// ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN |
// MAX]
func mergedInto(how merger) func(*command.Request) {
	return func(r *command.Request) {
		keys, failure := command.Numbered(r.Args, 2, r.Spec().Name)
		if failure != "" {
			r.Fail(failure)
			return
		}
		args := [][]byte{
			[]byte("kindred.combine"), {'0' + byte(how)}, strconv.AppendInt(nil, int64(keys)+1, 10), r.Args[1],
		}
		if write := r.Command(append(args, r.Args[3:]...)...); r.ExecuteAll([]*cluster.Command{write}) {
			r.Reply.Raw(write.Reply)
		}
	}
}

// misnumberedKeys replies to a command whose numkeys, argument i, is invalid.
func misnumberedKeys(i int) func(*command.Request) {
	return func(r *command.Request) {
		_, failure := command.Numbered(r.Args, i, r.Spec().Name)
		r.Fail(cmp.Or(failure, command.ErrSyntax))
	}
}

// combineMode: the command is not idempotent if the destination is also a source.
func combineMode(args [][]byte) cluster.Mode {
	keys, failure := command.Numbered(args, 2, "")
	if failure == "" &&
		slices.ContainsFunc(args[4:3+keys], func(key []byte) bool { return bytes.Equal(key, args[3]) }) {
		return changes
	}
	return repeatable
}

// kindred.combine how numkeys destination key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | MAX]
func combineScores(c *command.Call) {
	keys, failure := command.Numbered(c.Args, 2, c.Spec().Name)
	if failure != "" || keys < 2 || len(c.Args[1]) != 1 || c.Args[1][0]-'0' > byte(mergeDiff) {
		c.Fail(command.ErrSyntax)
		return
	}
	sets, ok := readLocal(c, 4, 2+keys)
	if !ok {
		return
	}
	q, failure := parseMerge(c.Args[3+keys:], merger(c.Args[1][0]-'0'), keys-1, true, false)
	if failure != "" {
		c.Fail(failure)
		return
	}
	storeScored(c, c.Key(3), q.of(sets))
}

// kindred.scores key → member, score … of a sorted set or set; and of a range of a sorted set, given as for ZRANGE.
func exportScores(c *command.Call) {
	if len(c.Args) == 2 {
		if sets, ok := readLocal(c, 1, 1); ok {
			writeScores(c, func(yield func(string, float64) bool) { sets[0].each(yield) })
		}
		return
	}
	if len(c.Args) == 3 {
		c.Fail(command.ErrSyntax)
		return
	}
	q, failure := parseRange(c.Args[2:], rangeKind{free: true}, true)
	if failure != "" {
		c.Fail(failure)
		return
	}
	if o, ok := read(c, c.Key(1), object.ZSet); ok {
		writeScores(c, func(yield func(string, float64) bool) {
			for s := range q.of(o) {
				if !yield(s.Member(), s.Score()) {
					return
				}
			}
		})
	}
}

func writeScores(c *command.Call, list iter.Seq2[string, float64]) {
	replyList(c, -1, func(n int) { c.Reply.Array(2 * n) }, func(add func()) {
		for member, score := range list {
			c.Reply.BulkString(member)
			c.Reply.Bulk(encodeScore(score))
			add()
		}
	})
}

// encodeScore is a score as nodes send it: the 8 bytes of the float64.
func encodeScore(score float64) []byte {
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(score))
}

func decodeScore(b []byte) (float64, bool) {
	if len(b) != 8 {
		return 0, false
	}
	score := math.Float64frombits(binary.BigEndian.Uint64(b))
	return score, !math.IsNaN(score)
}

// writeMerged replies with a combination.
func writeMerged(w *resp.Writer, q *mergeQuery, sets []scores) {
	result := inOrder(q.of(sets))
	n := len(result)
	pairs := q.scores && w.Proto == 3
	if q.scores && !pairs {
		n *= 2
	}
	w.Array(n)
	for _, m := range result {
		if pairs {
			w.Array(2)
		}
		w.BulkString(m.member)
		if q.scores {
			w.Double(m.score)
		}
	}
}

// storeScored sets a key to a sorted set, or deletes it if that is empty, and replies with the number of members.
func storeScored(c *command.Call, key object.Key, result []scoredMember) {
	if len(result) > 0 || c.Access.Object(key) != nil || c.Access.Expired(key) {
		e := c.Access.EditMany(key, len(result))
		if e == nil {
			return
		}
		kind.Clear(e)
		e.Expect(len(result))
		for _, m := range result {
			kind.SetScore(e, []byte(m.member), m.score)
		}
	}
	c.Reply.Int(int64(len(result)))
}

// kindred.ranked key [member score ...]
func storeRanked(c *command.Call) {
	if len(c.Args)%2 != 0 {
		c.Fail(command.ErrSyntax)
		return
	}
	result := make([]scoredMember, 0, len(c.Args)/2)
	for i := 2; i < len(c.Args); i += 2 {
		score, ok := decodeScore(c.Args[i+1])
		if !ok {
			c.Fail(command.ErrSyntax)
			return
		}
		result = append(result, scoredMember{string(c.Args[i]), score})
	}
	storeScored(c, c.Key(1), result)
}
