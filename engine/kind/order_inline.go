package kind

import (
	"iter"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// An inline collection has no index. Most commands need a rank or one end, which takes no sorting.

// sortKeys returns the sort keys of the inline elements in a range, in no order.
func sortKeys(o *object.Object, kind object.Kind, r SortKeyRange) []SortKey {
	if o == nil {
		return nil
	}
	cells, size := o.Prefixed(kindNames[kind:kind+1]), 0
	for i := range cells {
		size += len(cells[i].Name) + sortKeyScoreSize - elementAt
	}
	keys, all := make([]SortKey, 0, len(cells)), mem.Uninitialized(size)
	for i := range cells {
		c, start := &cells[i], len(all)
		switch {
		case kind != object.ZSet && len(c.Name) > 1:
			all = append(all, c.Name[1:]...)
		case len(c.Name) >= elementAt:
			all = appendScoreSortKey(all, scoreOf(c.Versions), string(c.Name[elementAt:]))
		default:
			continue
		}
		if key := SortKey(text(all[start:])); (r.From == "" || key >= r.From) && key < r.Below {
			keys = append(keys, key)
		}
	}
	return keys
}

func sorted(keys []SortKey) []SortKey {
	mem.SortByPrefix(keys, func(k *SortKey) uint64 { return mem.PrefixOf(string(*k)) },
		func(a, b SortKey) int { return strings.Compare(string(a), string(b)) })
	return keys
}

// nth returns the key with a rank.
func nth(keys []SortKey, rank int) SortKey {
	switch rank {
	case 0:
		return slices.Min(keys)
	case len(keys) - 1:
		return slices.Max(keys)
	}
	return sorted(keys)[rank]
}

// inOrder yields keys in ascending or descending order.
func inOrder(keys []SortKey, descending bool) iter.Seq[SortKey] {
	return func(yield func(SortKey) bool) {
		i, step := 0, 1
		if descending {
			i, step = len(keys)-1, -1
		}
		if len(keys) == 0 || !yield(nth(keys, i)) {
			return
		}
		keys = sorted(keys)
		for i += step; i >= 0 && i < len(keys) && yield(keys[i]); {
			i += step
		}
	}
}
