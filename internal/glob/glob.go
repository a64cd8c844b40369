// Package glob matches names against the patterns of KEYS, SCAN MATCH, PSUBSCRIBE and CONFIG GET, byte by byte like
// Redis's stringmatch:
//
//	'*'    any sequence of bytes, including the empty one
//	'?'    one byte
//	[abc]  one of the bytes; [a-z] a range, with its ends in either order; [^…] any byte but these
//	\x     the literal byte x, also inside brackets
//
// Quirks that clients may rely on are preserved: an unclosed bracket extends to the end of the pattern, the closing
// bracket in "[a-]" is the end of a range, and a trailing backslash is literal. Two are not: a star matches the empty
// name (Redis special-cases "*" when it lists keys), and ranges compare unsigned bytes.
//
// Matching is linear in len(pattern) + len(name), and ordinary matches do not allocate. Only the latest star is
// backtracked, because matching the segment between two stars later never helps. The exception is a segment between two
// stars that contains ? or brackets, which costs one step per 64 elements for each byte of the name. The result is
// always exact, and Check rejects the patterns that could be slow.
package glob

import "strings"

// Match reports whether all of name matches pattern.
func Match(pattern, name string) bool { return match(pattern, name, false) }

// MatchFold is Match with ASCII letters compared regardless of case, except those escaped inside brackets.
func MatchFold(pattern, name string) bool { return match(pattern, name, true) }

// HasMeta reports whether pattern contains a wildcard character; if not, it matches a single name. As in Redis, a
// backslash does not count.
func HasMeta(pattern string) bool { return strings.ContainsAny(pattern, "*?[") }

func match(pattern, name string, fold bool) bool {
	p, n := 0, 0
	// star is the pattern index after the latest star, or -1; anchor is where in name that star's match currently ends.
	star, anchor := -1, 0
	steps := 1024 + 4*(len(pattern)+len(name)) // the budget for backtracking
	for n < len(name) {
		if p < len(pattern) {
			if pattern[p] == '*' {
				if p++; p == len(pattern) {
					return true
				}
				star, anchor = p, n
				continue
			}
			next, ok := matchOne(pattern, p, name[n], fold)
			steps -= next - p
			if ok {
				p, n = next, n+1
				continue
			}
		}
		if star < 0 {
			return false
		}
		if steps < 0 {
			return matchSegments(pattern[star:], name[anchor:], fold)
		}
		anchor++
		p, n = star, anchor
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// matchOne matches c with the element that begins at pattern[p], which is not a star, and returns where the next
// element begins.
func matchOne(pattern string, p int, c byte, fold bool) (next int, ok bool) {
	switch b := pattern[p]; {
	case b == '?':
		return p + 1, true
	case b == '[':
		return matchClass(pattern, p+1, c, fold)
	case b == '\\' && p+1 < len(pattern):
		p++
	}
	return p + 1, equal(pattern[p], c, fold)
}

// matchClass matches c against the bracket expression whose contents start at pattern[p].
func matchClass(pattern string, p int, c byte, fold bool) (next int, ok bool) {
	negated := p < len(pattern) && pattern[p] == '^'
	if negated {
		p++
	}
	found := false
	for p < len(pattern) && pattern[p] != ']' {
		switch {
		case pattern[p] == '\\' && p+1 < len(pattern):
			found = found || pattern[p+1] == c
			p += 2
		case p+2 < len(pattern) && pattern[p+1] == '-':
			found = found || within(pattern[p], pattern[p+2], c, fold)
			p += 3
		default:
			found = found || equal(pattern[p], c, fold)
			p++
		}
	}
	return min(p+1, len(pattern)), found != negated
}

func within(from, to, c byte, fold bool) bool {
	if from > to {
		from, to = to, from
	}
	if fold {
		from, to, c = lower(from), lower(to), lower(c)
	}
	return from <= c && c <= to
}

func equal(a, b byte, fold bool) bool {
	return a == b || (fold && lower(a) == lower(b))
}

func lower(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}
