package data

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// listParts writes the change of a list: first what happened in the middle, then at the ends. Only the middle needs
// indexes. It reports false if no element is left of those before.
func (e *effect) listParts(touched []kind.TouchedItem) bool {
	first, left, ok := e.keptEnd(kind.Left, touched)
	if !ok {
		return false
	}
	last, right, _ := e.keptEnd(kind.Right, touched)
	var middle []kind.TouchedItem
	var lefts, rights [][]byte
	for _, item := range touched {
		switch {
		case first <= item.SortKey && item.SortKey <= last:
			middle = append(middle, item)
		case item.Removed:
		case item.SortKey < first:
			lefts = append(lefts, item.Value)
		default:
			rights = append(rights, item.Value)
		}
	}
	e.listMiddle(middle)
	if left+right > 0 {
		e.command("LTRIM", digitsOf(left), digitsOf(-1-right))
	}
	slices.Reverse(lefts)
	e.variadic("LPUSH", lefts)
	e.variadic("RPUSH", rights)
	return true
}

// trimmedList writes the change of a list that was cleared and given these elements, as by an LTRIM that removes most
// of it. It reports false unless they begin with a run of the elements before.
func (e *effect) trimmedList(items []kind.TouchedItem) bool {
	items = slices.DeleteFunc(items, func(item kind.TouchedItem) bool { return item.Removed })
	if len(items) == 0 {
		return false
	}
	kept := 0
	for old := range kind.Items(e.before, kind.Left, items[0].SortKey) {
		if kept == len(items) || old.SortKey != items[kept].SortKey || !bytes.Equal(old.Value(), items[kept].Value) {
			break
		}
		kept++
	}
	if kept == 0 {
		return false
	}
	first := kind.RankOf(e.before, object.List, items[0].SortKey)
	e.command("LTRIM", digitsOf(first), digitsOf(first+int64(kept)-1))
	var pushed [][]byte
	for _, item := range items[kept:] {
		pushed = append(pushed, item.Value)
	}
	e.variadic("RPUSH", pushed)
	return true
}

// keptEnd finds the outermost element at one end of the list that the change has kept, and counts those beyond it.
func (e *effect) keptEnd(side kind.Side, touched []kind.TouchedItem) (kept kind.SortKey, removed int, ok bool) {
	for item := range kind.Items(e.before, side, "") {
		i, found := slices.BinarySearchFunc(touched, item.SortKey, func(t kind.TouchedItem, spot kind.SortKey) int {
			return cmp.Compare(t.SortKey, spot)
		})
		if !found || !touched[i].Removed {
			return kind.SortKey([]byte(item.SortKey)), removed, true
		}
		removed++
	}
	return "", removed, false
}

// listMiddle goes from right to left, so that the indexes of before stay valid. Redis inserts and removes by value, so
// the element at an index is replaced by a random marker for that. A replica gets the commands in one transaction.
func (e *effect) listMiddle(touched []kind.TouchedItem) {
	if len(touched) == 0 {
		return
	}
	pivot, gone := []byte(rand.Text()), []byte(rand.Text())
	var removed []int64                            // descending indexes
	lastIndex, lastValue := int64(-1), []byte(nil) // what the previous iteration left at an index
	for _, item := range slices.Backward(touched) {
		index := kind.RankOf(e.before, object.List, item.SortKey)
		next, existed := e.itemFrom(item.SortKey)
		if index == lastIndex && !existed {
			next = lastValue
		}
		switch {
		case item.Removed && !existed:
			continue
		case item.Removed:
			item.Value = gone
			removed = append(removed, index)
			fallthrough
		case existed:
			e.command("LSET", digitsOf(index), item.Value)
		default:
			e.command("LSET", digitsOf(index), pivot)
			e.command("LINSERT", []byte("BEFORE"), pivot, item.Value)
			e.command("LSET", digitsOf(index+1), next)
		}
		lastIndex, lastValue = index, item.Value
	}
	if n := len(removed); n > 0 {
		if e.before.Count(object.List)-removed[n-1] < removed[0] { // the search from the tail is shorter
			n = -n
		}
		e.command("LREM", digitsOf(n), gone)
	}
}

// itemFrom is the value that the list had at a spot, or else the next one to the right.
func (e *effect) itemFrom(spot kind.SortKey) (value []byte, atSpot bool) {
	for item := range kind.Items(e.before, kind.Left, spot) {
		return bytes.Clone(item.Value()), item.SortKey == spot
	}
	return nil, false
}
