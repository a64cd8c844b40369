package kind

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// A collection without an outline has no index, and usually only a few elements. They are sorted when needed.

// splitKey is a sort key in two parts. Only sorted sets have a score.
type splitKey struct {
	score uint64 // see scoreKey
	rest  string
}

func (a splitKey) compare(b splitKey) int {
	if a.score != b.score {
		return cmp.Compare(a.score, b.score)
	}
	return strings.Compare(a.rest, b.rest)
}

func split(kind object.Kind, s SortKey) splitKey {
	if kind != object.ZSet {
		return splitKey{rest: string(s)}
	}
	return splitKey{mem.PrefixOf(string(s)), string(s[min(len(s), sortKeyScoreSize):])}
}

// usualInline is the number of elements that are ranked without an allocation.
const usualInline = 16

// appendInline appends the inline elements of a range, in no order.
func appendInline(keys []splitKey, o *object.Object, kind object.Kind, r SortKeyRange) []splitKey {
	cells, from, below := o.Prefixed(kindNames[kind:kind+1]), split(kind, r.From), split(kind, r.Below)
	for i := range cells {
		c := &cells[i]
		key := splitKey{rest: string(c.Name[1:])}
		if kind == object.ZSet && len(c.Name) >= elementAt {
			key = splitKey{ScoreKey(scoreOf(c.Versions)), string(c.Name[elementAt:])}
		} else if kind == object.ZSet || key.rest == "" {
			continue
		}
		if key.compare(from) >= 0 && key.compare(below) < 0 {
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
	slices.SortFunc(keys, splitKey.compare)
	if reverse {
		slices.Reverse(keys)
	}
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
