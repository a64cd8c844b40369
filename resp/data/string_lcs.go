package data

import (
	"math"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// lcsOptions are the options of LCS.
type lcsOptions struct {
	length, indexes, withLength bool
	minLength                   int64
}

// LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]
//
// Its time is proportional to the product of the lengths, so it reads both values and then runs outside the shards.
func lcs(r *command.Request) {
	a, b, ok := twoStrings(r)
	if !ok {
		return
	}
	o, ok := parseLCS(r)
	if !ok {
		return
	}
	// Redis takes 4 bytes for each pair of positions.
	if cells := uint64(len(a)+1) * uint64(len(b)+1); len(a) >= math.MaxUint32-1 || len(b) >= math.MaxUint32-1 {
		r.Fail("ERR String too long for LCS")
		return
	} else if cells > uint64(max(0, r.Settings().ProtoMaxBulkLen))/4 {
		r.Fail("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
		return
	}
	if s := transaction.Of(r); s != nil && len(a)*len(b) > quickLCSCells && !s.Access.RunOptimistically() {
		return
	}
	t := newLCSTable(a, b)
	switch {
	case o.indexes:
		t.writeMatches(r.Reply, o)
	case o.length:
		r.Reply.Int(int64(t.length))
	default:
		r.Reply.Bulk(t.subsequence())
	}
}

// quickLCSCells is the size of the largest table that is computed where other clients wait.
const quickLCSCells = 1 << 20

// twoStrings reads the values of both keys; a missing key is empty. On failure it writes the error reply.
func twoStrings(r *command.Request) (a, b []byte, ok bool) {
	first, second := r.Command([]byte("get"), r.Args[1]), r.Command([]byte("get"), r.Args[2])
	r.Execute(first, second)
	a, ok = stringOf(r, first)
	if ok {
		b, ok = stringOf(r, second)
	}
	return a, b, ok
}

// stringOf returns the result of a GET. On failure it writes the error reply.
func stringOf(r *command.Request, get *cluster.Command) (value []byte, ok bool) {
	if get.Err == nil {
		value, _, ok = command.BulkOf(get.Reply)
		if ok {
			return value, true
		}
		if string(get.Reply) == "-"+command.ErrWrongType+"\r\n" {
			r.Fail("ERR The specified keys must contain string values")
			return nil, false
		}
	}
	r.SendReply(get)
	return nil, false
}

func parseLCS(r *command.Request) (o lcsOptions, ok bool) {
	for i := 3; i < len(r.Args); i++ {
		switch {
		case r.Is(i, "idx"):
			o.indexes = true
		case r.Is(i, "len"):
			o.length = true
		case r.Is(i, "withmatchlen"):
			o.withLength = true
		case r.Is(i, "minmatchlen") && i+1 < len(r.Args):
			i++
			o.minLength, ok = r.Int(i)
			if !ok {
				return o, false
			}
		default:
			r.Fail(command.ErrSyntax)
			return o, false
		}
	}
	if o.indexes && o.length {
		r.Fail("ERR If you want both the length and indexes, please just use IDX.")
		return o, false
	}
	return o, true
}

// lcsTable is the dynamic programming table, reduced to what backtracking needs: one bit per pair of positions.
type lcsTable struct {
	a, b   []byte
	length int
	// back says of (i, j), where a[i-1] ≠ b[j-1], whether the longest subsequence is longer without a[i-1] than
	// without b[j-1].
	back []uint64
}

func newLCSTable(a, b []byte) *lcsTable {
	t := &lcsTable{a: a, b: b, back: make([]uint64, (len(a)*len(b)+63)/64)}
	above, row := make([]uint32, len(b)+1), make([]uint32, len(b)+1)
	for i := range a {
		for j := range b {
			switch {
			case a[i] == b[j]:
				row[j+1] = above[j] + 1
			case above[j+1] > row[j]:
				row[j+1] = above[j+1]
				at := i*len(b) + j
				t.back[at/64] |= 1 << (at % 64)
			default:
				row[j+1] = row[j]
			}
		}
		above, row = row, above
	}
	t.length = int(above[len(b)])
	return t
}

// backtrack calls match with each pair of positions in the subsequence, from the last to the first.
func (t *lcsTable) backtrack(match func(i, j int)) {
	i, j := len(t.a), len(t.b)
	for i > 0 && j > 0 {
		at := (i-1)*len(t.b) + j - 1
		switch {
		case t.a[i-1] == t.b[j-1]:
			i, j = i-1, j-1
			match(i, j)
		case t.back[at/64]&(1<<(at%64)) != 0:
			i--
		default:
			j--
		}
	}
}

func (t *lcsTable) subsequence() []byte {
	out := make([]byte, t.length)
	at := t.length
	t.backtrack(func(i, _ int) {
		at--
		out[at] = t.a[i]
	})
	return out
}

// lcsMatch is a run that both strings have, its ends included.
type lcsMatch struct{ aStart, aEnd, bStart, bEnd int }

func (m lcsMatch) length() int64 { return int64(m.aEnd - m.aStart + 1) }

// matches are the runs of the subsequence, from the last to the first.
func (t *lcsTable) matches() []lcsMatch {
	var out []lcsMatch
	t.backtrack(func(i, j int) {
		if n := len(out); n > 0 && out[n-1].aStart == i+1 && out[n-1].bStart == j+1 {
			out[n-1].aStart, out[n-1].bStart = i, j
			return
		}
		out = append(out, lcsMatch{i, i, j, j})
	})
	return out
}

func (t *lcsTable) writeMatches(w *resp.Writer, o lcsOptions) {
	matches := t.matches()
	kept := matches[:0]
	for _, m := range matches {
		if m.length() >= o.minLength {
			kept = append(kept, m)
		}
	}
	w.Map(2)
	w.BulkString("matches")
	w.Array(len(kept))
	for _, m := range kept {
		if o.withLength {
			w.Array(3)
		} else {
			w.Array(2)
		}
		for _, ends := range [][2]int{{m.aStart, m.aEnd}, {m.bStart, m.bEnd}} {
			w.Array(2)
			w.Int(int64(ends[0]))
			w.Int(int64(ends[1]))
		}
		if o.withLength {
			w.Int(m.length())
		}
	}
	w.BulkString("len")
	w.Int(int64(t.length))
}
