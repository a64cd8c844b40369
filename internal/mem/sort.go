package mem

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// SortByPrefix sorts like slices.SortStableFunc. prefix must agree with compare wherever two prefixes differ. It sorts
// integers instead of the elements, and calls compare only for prefixes that are equal in their upper bits.
func SortByPrefix[T any](s []T, prefix func(T) uint64, compare func(a, b T) int) {
	if len(s) <= 8 {
		slices.SortStableFunc(s, compare)
		return
	}
	index := uint64(1)<<bits.Len(uint(len(s))) - 1
	order := slices.Grow(make([]uint64, 0, 128), len(s))
	for i := range s {
		order = append(order, prefix(s[i])&^index|uint64(i))
	}
	slices.Sort(order)

	byElement := func(a, b uint64) int { return cmp.Or(compare(s[a&index], s[b&index]), cmp.Compare(a, b)) }
	for from, to := 0, 1; from < len(s); from, to = to, to+1 {
		for to < len(s) && order[to]|index == order[from]|index {
			to++
		}
		if to-from > 1 {
			slices.SortFunc(order[from:to], byElement)
		}
	}

	for start := range s { // follows each cycle of the permutation
		held, to := s[start], start
		for from := int(order[to] & index); ; to, from = from, int(order[from]&index) {
			order[to] = order[to]&^index | uint64(to)
			if from == start {
				break
			}
			s[to] = s[from]
		}
		s[to] = held
	}
}

// PrefixOf returns the first eight bytes of a string as a prefix for SortByPrefix.
func PrefixOf(s string) uint64 {
	if len(s) >= 8 {
		return binary.BigEndian.Uint64([]byte(s[:8]))
	}
	var b [8]byte
	copy(b[:], s)
	return binary.BigEndian.Uint64(b[:])
}
