package kind

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// An inline collection has no index. Its elements are ranked without building their sort keys, and a command that
// needs only a few from one end does not sort the others.

// splitKey is a sort key in two parts. Only sorted sets have a score.
type splitKey struct {
	score uint64 // see scoreKey
	rest  string
}

func (a splitKey) less(b splitKey) bool {
	return a.score < b.score || a.score == b.score && a.rest < b.rest
}

func split(kind object.Kind, s SortKey) splitKey {
	if kind != object.ZSet {
		return splitKey{rest: string(s)}
	}
	return splitKey{mem.PrefixOf(string(s)), string(s[min(len(s), sortKeyScoreSize):])}
}

// usualInline is the number of elements that are ranked without an allocation, and fewRanks the number up to which
// selecting is faster than sorting.
const usualInline, fewRanks = 128, 16

// appendInline appends the inline elements of a range, in no order.
func appendInline(keys []splitKey, o *object.Object, kind object.Kind, r SortKeyRange) []splitKey {
	cells, from, below := o.Prefixed(kindNames[kind:kind+1]), split(kind, r.From), split(kind, r.Below)
	for i := range cells {
		c := &cells[i]
		key := splitKey{rest: string(c.Name[1:])}
		if kind == object.ZSet && len(c.Name) >= elementAt {
			key = splitKey{scoreKey(scoreOf(c.Versions)), string(c.Name[elementAt:])}
		} else if kind == object.ZSet || key.rest == "" {
			continue
		}
		if !key.less(from) && key.less(below) {
			keys = append(keys, key)
		}
	}
	return keys
}

func countInline(o *object.Object, kind object.Kind, r SortKeyRange) int64 {
	if o == nil {
		return 0
	}
	return int64(len(appendInline(make([]splitKey, 0, usualInline), o, kind, r)))
}

// sortFirst overwrites the front of keys with the n lowest in ascending order, or the n highest in descending order.
func sortFirst(keys []splitKey, n int, reverse bool) {
	if n > fewRanks {
		mem.SortByPrefix(keys, func(k splitKey) uint64 { return k.score }, func(a, b splitKey) int {
			return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.rest, b.rest))
		})
		if reverse {
			slices.Reverse(keys)
		}
		return
	}
	for i, key := range keys {
		at := min(i, n)
		for ; at > 0 && key.less(keys[at-1]) != reverse; at-- {
			keys[at] = keys[at-1]
		}
		keys[at] = key
	}
}

// eachInline is Between for an object without a tree.
func eachInline(
	o *object.Object, kind object.Kind, r SortKeyRange, reverse bool, skip, limit int64, visit func(SortKey) bool,
) {
	keys := appendInline(make([]splitKey, 0, usualInline), o, kind, r)
	end, size := int64(len(keys)), 0
	if skip >= end {
		return
	}
	if limit >= 0 && limit < end-skip {
		end = skip + limit
	}
	sortFirst(keys, int(end), reverse)
	for _, key := range keys[skip:end] {
		size += sortKeyScoreSize + len(key.rest)
	}
	b := mem.Uninitialized(size)
	for _, key := range keys[skip:end] {
		if b = b[len(b):]; kind == object.ZSet {
			b = binary.BigEndian.AppendUint64(b, key.score)
		}
		if b = append(b, key.rest...); !visit(SortKey(text(b))) {
			return
		}
	}
}

// inlineAt returns the sort key with a rank among total elements, counting from the nearer end.
func inlineAt(o *object.Object, kind object.Kind, rank, total int64) (found SortKey) {
	skip := min(rank, total-1-rank)
	eachInline(o, kind, AllSortKeys, skip < rank, skip, 1, func(s SortKey) bool {
		found = s
		return false
	})
	return found
}
