package glob

import (
	"errors"
	"math/bits"
	"strings"
)

// Backtracking takes len(pattern) × len(name) steps at worst. A match that has used up its linear budget continues
// here.
//
// Stars split a pattern into segments, each of which matches a fixed number of bytes. The last must match the end of
// the name, and every other one can be matched greedily at its first occurrence. A literal segment is found in linear
// time (Knuth, Morris and Pratt). One with ? or brackets is found by Shift-And (Baeza-Yates and Gonnet), 64 elements
// per step.

const (
	// shortSegment is the length up to which a segment is tried at every position.
	shortSegment = 16
	// maxWild limits the total size of a pattern's segments that need Shift-And, and so the steps per byte of a name.
	maxWild = 4096
)

// ErrTooComplex is what Check returns.
var ErrTooComplex = errors.New("pattern too complex: the parts between two * that have ? or [ exceed 4096 bytes")

// Check returns ErrTooComplex for a pattern that cannot be matched in linear time. Call it on patterns from clients.
func Check(pattern string) error {
	if len(pattern) <= maxWild || !strings.ContainsAny(pattern, "?[") {
		return nil
	}
	wild := 0
	for _, rest := cutSegment(pattern, false); rest != "" && wild <= maxWild; {
		var s segment
		s, rest = cutSegment(rest[1:], false)
		if rest != "" && !s.literal && len(s.text) > shortSegment {
			wild += len(s.text)
		}
	}
	if wild > maxWild {
		return ErrTooComplex
	}
	return nil
}

// segment is a part of a pattern without stars.
type segment struct {
	text    string
	size    int  // elements, each of which matches one byte
	literal bool // without ? and brackets
	fold    bool
}

// cutSegment returns a pattern's first segment, and the remainder starting at the next star.
func cutSegment(pattern string, fold bool) (s segment, rest string) {
	s.literal, s.fold = true, fold
	p := 0
	for p < len(pattern) && pattern[p] != '*' {
		s.literal = s.literal && pattern[p] != '?' && pattern[p] != '['
		s.size++
		p, _ = matchOne(pattern, p, 0, fold)
	}
	s.text = pattern[:p]
	return s, pattern[p:]
}

// matchSegments matches a name against a star followed by pattern.
func matchSegments(pattern, name string, fold bool) bool {
	for {
		s, rest := cutSegment(pattern, fold)
		if s.size > len(name) {
			return false
		}
		if rest == "" {
			return s.isPrefixOf(name[len(name)-s.size:])
		}
		var end int
		switch {
		case len(s.text) <= shortSegment:
			end = s.findShort(name)
		case s.literal:
			end = s.findLiteral(name)
		default:
			end = s.findWild(name)
		}
		if end < 0 {
			return false
		}
		pattern, name = rest[1:], name[end:]
	}
}

// isPrefixOf reports whether the segment matches the start of name, which must be long enough.
func (s segment) isPrefixOf(name string) bool {
	for p, n := 0, 0; p < len(s.text); n++ {
		next, ok := matchOne(s.text, p, name[n], s.fold)
		if !ok {
			return false
		}
		p = next
	}
	return true
}

// findShort returns the end of the segment's first occurrence, or -1. So do findLiteral and findWild.
func (s segment) findShort(name string) int {
	for n := 0; n+s.size <= len(name); n++ {
		if s.isPrefixOf(name[n:]) {
			return n + s.size
		}
	}
	return -1
}

func (s segment) findLiteral(name string) int {
	word := make([]byte, 0, s.size)
	for p := 0; p < len(s.text); {
		p, _ = matchOne(s.text, p, 0, s.fold)
		word = append(word, s.text[p-1])
	}
	border := make([]int32, len(word)) // of word[:i+1], the longest proper prefix that is also a suffix
	advance := func(matched int32, c byte) int32 {
		for matched > 0 && !equal(word[matched], c, s.fold) {
			matched = border[matched-1]
		}
		if equal(word[matched], c, s.fold) {
			matched++
		}
		return matched
	}
	for i := 1; i < len(word); i++ {
		border[i] = advance(border[i-1], word[i])
	}
	var matched int32
	for n := range len(name) {
		matched = advance(matched, name[n])
		if int(matched) == len(word) {
			return n + 1
		}
	}
	return -1
}

func (s segment) findWild(name string) int {
	words := (s.size + 63) / 64
	masks := s.masks(words)
	state := make([]uint64, words) // bit i: the first i+1 elements match up to here
	for n := range len(name) {
		// Only prefixes that fit into name[:n+1], and leave enough bytes for the remaining elements, can matter.
		low, high := max(0, s.size-(len(name)-n)-1)/64, min(n/64, words-1)+1
		carry := uint64(1)
		if low > 0 {
			carry = 0
		}
		active := state[low:high]
		mask := masks[int(name[n])*words+low:][:len(active)]
		for i, word := range active {
			active[i], carry = (word<<1|carry)&mask[i], word>>63
		}
		if state[words-1]>>((s.size-1)%64)&1 != 0 {
			return n + 1
		}
	}
	return -1
}

// masks returns, for each byte value, a mask of the given number of words with one bit per element that matches it.
func (s segment) masks(words int) []uint64 {
	masks := make([]uint64, 256*words)
	sets := map[string]*byteSet{}
	for p, i := 0, 0; p < len(s.text); i++ {
		next, _ := matchOne(s.text, p, 0, s.fold)
		element := s.text[p:next]
		if sets[element] == nil {
			sets[element] = setOf(element, s.fold)
		}
		for quarter, set := range sets[element] {
			for ; set != 0; set &= set - 1 {
				masks[(quarter*64+bits.TrailingZeros64(set))*words+i/64] |= 1 << (i % 64)
			}
		}
		p = next
	}
	return masks
}

// byteSet has a bit for each byte.
type byteSet [4]uint64

// setOf returns the set of bytes that an element matches.
func setOf(element string, fold bool) *byteSet {
	var set byteSet
	for c := range 256 {
		if _, ok := matchOne(element, 0, byte(c), fold); ok {
			set[c/64] |= 1 << (c % 64)
		}
	}
	return &set
}
