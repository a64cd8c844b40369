package data

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// BlockSpecs returns the blocking pop and move commands.
func BlockSpecs() []command.Spec {
	take := []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete}
	move := []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyDelete, command.KeyRW | command.KeyInsert}
	const (
		list   = "O(N) where N is the number of provided keys."
		sorted = "O(log(N)) with N being the number of elements in the sorted set."
		many   = "O(N+M) where N is the number of provided keys and M is the number of elements returned."
	)
	// first builds a command that pops from the first non-empty key. Its last argument is the timeout.
	first := func(name, side string, k object.Kind, since, complexity, summary string) command.Spec {
		return command.Spec{
			Name: name, Arity: -3, Flags: command.WriteFlag | command.NoScript | command.Blocking, FirstKey: 1,
			LastKey: -2, KeyStep: 1, KeyFlags: take,
			Since: since, Complexity: complexity, Summary: summary,
			Block: &command.Block{Kind: k, Read: readPop, Attempt: popFrom(k, side), Reply: flattened, Undo: unpop},
		}
	}
	min := first("bzpopmin", "min", object.ZSet, "5.0.0", sorted,
		"Removes and returns the member with the lowest score from one or more sorted sets. Blocks until one is "+
			"available.").WithUsage("<key> ... <timeout>")
	max := first("bzpopmax", "max", object.ZSet, "5.0.0", sorted,
		"Removes and returns the member with the highest score from one or more sorted sets. Blocks until one is "+
			"available.").WithUsage("<key> ... <timeout>")
	min.Flags |= command.Fast
	max.Flags |= command.Fast
	specs := []command.Spec{
		min, max,
		{
			Name: "bzmpop", Usage: "<timeout> <numkeys> <key> ... (MIN|MAX) [COUNT <count>]",
			Arity: -5, Flags: command.WriteFlag | command.Blocking | command.MovableKeys, NumKeys: 2,
			KeyFlags: take, Since: "7.0.0",
			Complexity: "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of elements " +
				"in the sorted set, and M being the number of elements popped.",
			Summary: "Removes and returns members from the first non-empty sorted set. Blocks until one is " +
				"available.",
			Block: &command.Block{
				Kind: object.ZSet, Read: readMPop(scoreSides), Attempt: popCountOf(object.ZSet), Reply: withKey,
				Undo: unpop,
			},
		},
		first("blpop", "left", object.List, "2.0.0", list,
			"Removes and returns the first element in a list. Blocks until one is available. Deletes the list if the "+
				"last element was popped.").WithUsage("<key> ... <timeout>"),
		first("brpop", "right", object.List, "2.0.0", list,
			"Removes and returns the last element in a list. Blocks until one is available. Deletes the list if the "+
				"last element was popped.").WithUsage("<key> ... <timeout>"),
		{
			Name: "blmpop", Usage: "<timeout> <numkeys> <key> ... (LEFT|RIGHT) [COUNT <count>]",
			Arity: -5, Flags: command.WriteFlag | command.Blocking | command.MovableKeys, NumKeys: 2, KeyFlags: take,
			Since: "7.0.0", Complexity: many,
			Summary: "Pops elements from the first non-empty list. Blocks until one is available.",
			Block: &command.Block{
				Kind: object.List, Read: readMPop(listSides), Attempt: popCountOf(object.List), Reply: withKey,
				Undo: unpop,
			},
		},
		{
			Name: "blmove", Usage: "<source> <destination> (LEFT|RIGHT) (LEFT|RIGHT) <timeout>",
			Arity: 6, Flags: command.WriteFlag | command.DenyOOM | command.NoScript | command.Blocking, FirstKey: 1,
			LastKey: 2, KeyStep: 1, KeyFlags: move,
			Since: "6.2.0", Complexity: "O(1)",
			Summary: "Pops an element from a list and pushes it to another list. Blocks until one is available.",
			Block:   &command.Block{Kind: object.List, Read: readMove, Attempt: attemptMove, Reply: same, Scalar: true},
		},
		{
			Name: "blmovem", Usage: "<source> <destination> (LEFT|RIGHT) (LEFT|RIGHT) <timeout> " + manyMoveUsage,
			Arity: -6, Flags: command.WriteFlag | command.DenyOOM | command.Blocking, FirstKey: 1, LastKey: 2,
			KeyStep: 1, KeyFlags: move,
			Since: "8.10.0", Complexity: "O(N) where N is the number of elements returned.",
			Summary: "Moves up to or exactly a number of elements from one list to another. Blocks until they are " +
				"available.",
			Block: &command.Block{Kind: object.List, Read: readMove, Attempt: attemptManyMove, Reply: same},
		},
		{
			Name: "bzmove", Usage: "<source> <destination> (MIN|MAX) <timeout> [COUNT <count>]",
			Arity: -5, Flags: command.WriteFlag | command.DenyOOM | command.Blocking, FirstKey: 1, LastKey: 2,
			KeyStep: 1, KeyFlags: scoredMoveKeys, Since: "8.12.0", Complexity: scoredMoveComplexity,
			Summary: "Moves the members at one end of a sorted set to another. Blocks until one is available.",
			Block:   &command.Block{Kind: object.ZSet, Read: readScoredMove, Attempt: attemptScoredMove, Reply: same},
		},
		{
			Name: "brpoplpush", Usage: "<source> <destination> <timeout>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM | command.NoScript | command.Blocking, FirstKey: 1,
			LastKey: 2, KeyStep: 1, KeyFlags: move,
			Since: "2.2.0", Complexity: "O(1)", Deprecated: "`BLMOVE` with the `RIGHT` and `LEFT` arguments",
			DeprecatedSince: "6.2.0",
			Summary: "Pops the last element of a list and pushes it to the front of another list. Blocks until one " +
				"is available.",
			Block: &command.Block{
				Kind: object.List, Read: readPopPush, Attempt: attemptPopPush, Reply: same, Scalar: true,
			},
		},
	}
	for i := range specs {
		s := &specs[i]
		s.Category, s.Group, s.Immediate = command.CatList, "list", s.Block.Immediate
		if s.Block.Kind == object.ZSet {
			s.Category, s.Group = command.CatSortedSet, "sorted-set"
		}
	}
	return specs
}

const (
	ErrTimeoutFloat    = "ERR timeout is not a float or out of range"
	ErrTimeoutNegative = "ERR timeout is negative"
	ErrTimeoutRange    = "ERR timeout is out of range"
	errNumKeys         = "ERR numkeys should be greater than 0"
	errCount           = "ERR count should be greater than 0"
)

// WaitTime parses argument i as fractional seconds, rounded up to a millisecond. 0 means forever. On failure it writes
// the error reply.
func WaitTime(r *command.Request, i int) (time.Duration, bool) {
	if whole, ok := wire.ParseInt(r.Args[i]); ok && whole >= 0 && whole <= math.MaxInt32 {
		return time.Duration(whole) * time.Second, true
	}
	seconds, ok := kind.ParseFloat(r.Args[i])
	if !ok {
		r.Fail(ErrTimeoutFloat)
		return 0, false
	}
	ms, _ := new(big.Float).Mul(seconds, big.NewFloat(1000)).Float64()
	ms = math.Ceil(ms)
	switch {
	case ms < 0:
		r.Fail(ErrTimeoutNegative)
	case ms >= math.MaxInt64 || int64(ms) > math.MaxInt64-r.Handler.Now().UnixMilli():
		r.Fail(ErrTimeoutRange)
	default:
		return time.Duration(min(int64(ms), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, true
	}
	return 0, false
}

// readPop reads key [key ...] timeout.
func readPop(r *command.Request) (w command.Wanted, ok bool) {
	w.First, w.Last = 1, len(r.Args)-2
	w.Timeout, ok = WaitTime(r, len(r.Args)-1)
	return w, ok
}

// readMPop reads timeout numkeys key [key ...] side [COUNT count].
func readMPop(sides [2]string) func(r *command.Request) (command.Wanted, bool) {
	return func(r *command.Request) (w command.Wanted, ok bool) {
		q, failure := parseMultiPop(r.Args[2:], sides)
		if failure != "" {
			r.Fail(failure)
			return w, false
		}
		w.First, w.Last = 3, 2+q.keys
		w.Count = q.count
		w.Timeout, ok = WaitTime(r, 1)
		return w, ok
	}
}

// popFrom returns an attempt that pops one element from the given side.
func popFrom(k object.Kind, side string) func([][]byte, *command.Wanted, [][]byte) [][]byte {
	word := []byte(side)
	return func(_ [][]byte, _ *command.Wanted, keys [][]byte) [][]byte { return mpop(k, keys, word) }
}

// popCountOf returns an attempt of BLMPOP or BZMPOP.
func popCountOf(k object.Kind) func([][]byte, *command.Wanted, [][]byte) [][]byte {
	return func(args [][]byte, w *command.Wanted, keys [][]byte) [][]byte {
		return mpop(k, keys, args[w.Last+1], []byte("count"), strconv.AppendInt(nil, w.Count, 10))
	}
}

var mpopNames = map[object.Kind][]byte{object.List: []byte("kindred.lmpop"), object.ZSet: []byte("kindred.zmpop")}

func mpop(k object.Kind, keys [][]byte, options ...[]byte) [][]byte {
	return slices.Concat([][]byte{mpopNames[k], strconv.AppendInt(nil, int64(len(keys)), 10)}, keys, options)
}

// same passes on the reply of an attempt.
func same(w *resp.Writer, reply []byte) { w.Raw(reply) }

// withKey replies with the key and the elements that an attempt has popped.
func withKey(w *resp.Writer, reply []byte) {
	key, elements, _ := cutDeadline(reply)
	w.Array(2)
	w.Raw(key)
	w.Raw(elements)
}

// flattened replies with the key and the one element that an attempt has popped, as one array.
func flattened(w *resp.Writer, reply []byte) {
	key, element, _ := cutDeadline(reply)
	n := 0
	for element[0] == '*' { // the elements, and in a sorted set the pair of member and score
		n, element, _ = command.Header(element)
	}
	w.Array(1 + n)
	w.Raw(key)
	w.Raw(element)
}
