package lua

import "bytes"

// maxCaptures limits the captures in a pattern, and maxBacktrack the matcher's recursion depth.
const (
	maxCaptures  = 32
	maxBacktrack = 100000
)

// Special capture lengths.
const (
	captureOpen     = -1
	capturePosition = -2
)

// matcher matches a Lua pattern. Matching can take polynomial time in the input length, so it polls for Stop.
type matcher struct {
	t        *Thread
	src, pat string
	captures [maxCaptures]struct{ start, length int }
	level    int
	depth    int
}

// match matches pat[p:] at src[s:], and returns the end of the match or -1.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxBacktrack {
		m.t.Errorf("pattern too complex")
	}
	defer func() { m.depth-- }()
	for p < len(m.pat) {
		m.t.Tick()
		switch m.pat[p] {
		case '(':
			if p+1 < len(m.pat) && m.pat[p+1] == ')' {
				return m.open(s, p+2, capturePosition)
			}
			return m.open(s, p+1, captureOpen)
		case ')':
			return m.close(s, p+1)
		case '$':
			if p+1 == len(m.pat) {
				if s == len(m.src) {
					return s
				}
				return -1
			}
		case '%':
			if p+1 < len(m.pat) {
				switch next := m.pat[p+1]; {
				case next == 'b':
					s = m.balance(s, p+2)
					if s < 0 {
						return -1
					}
					p += 4
					continue
				case next == 'f':
					end := m.frontier(s, p+2)
					if end < 0 {
						return -1
					}
					p = end
					continue
				case isDigit(next):
					s = m.back(s, next)
					if s < 0 {
						return -1
					}
					p += 2
					continue
				}
			}
		}
		end := m.classEnd(p)
		next := byte(0)
		if end < len(m.pat) {
			next = m.pat[end]
		}
		switch next {
		case '?':
			if m.single(s, p, end) {
				if r := m.match(s+1, end+1); r >= 0 {
					return r
				}
			}
			p = end + 1
		case '*':
			return m.maxExpand(s, p, end, 0)
		case '+':
			return m.maxExpand(s, p, end, 1)
		case '-':
			return m.minExpand(s, p, end)
		default:
			if !m.single(s, p, end) {
				return -1
			}
			s, p = s+1, end
		}
	}
	return s
}

func (m *matcher) maxExpand(s, p, end, minCount int) int {
	n := 0
	for m.single(s+n, p, end) {
		m.t.Tick()
		n++
	}
	for ; n >= minCount; n-- {
		if r := m.match(s+n, end+1); r >= 0 {
			return r
		}
	}
	return -1
}

func (m *matcher) minExpand(s, p, end int) int {
	for {
		if r := m.match(s, end+1); r >= 0 {
			return r
		}
		if !m.single(s, p, end) {
			return -1
		}
		s++
	}
}

func (m *matcher) open(s, p, length int) int {
	if m.level >= maxCaptures {
		m.t.Errorf("too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].length = s, length
	m.level++
	r := m.match(s, p)
	if r < 0 {
		m.level--
	}
	return r
}

func (m *matcher) close(s, p int) int {
	for i := m.level - 1; i >= 0; i-- {
		if c := &m.captures[i]; c.length == captureOpen {
			c.length = s - c.start
			r := m.match(s, p)
			if r < 0 {
				c.length = captureOpen
			}
			return r
		}
	}
	m.t.Errorf("invalid pattern capture")
	return -1
}

// balance is %bxy.
func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pat) {
		m.t.Errorf("unbalanced pattern")
	}
	if s >= len(m.src) || m.src[s] != m.pat[p] {
		return -1
	}
	open, closing, depth := m.pat[p], m.pat[p+1], 1
	for i := s + 1; i < len(m.src); i++ {
		switch m.src[i] {
		case closing:
			depth--
			if depth == 0 {
				return i + 1
			}
		case open:
			depth++
		}
	}
	return -1
}

// frontier implements %f[set]. It returns the end of the set in the pattern if the input enters the set at s, or -1.
func (m *matcher) frontier(s, p int) int {
	if p >= len(m.pat) || m.pat[p] != '[' {
		m.t.Errorf("missing '[' after '%%f' in pattern")
	}
	end := m.classEnd(p)
	before, here := byte(0), byte(0)
	if s > 0 {
		before = m.src[s-1]
	}
	if s < len(m.src) {
		here = m.src[s]
	}
	if m.set(before, p, end-1) || !m.set(here, p, end-1) {
		return -1
	}
	return end
}

// back is %1 to %9: the text of an earlier capture.
func (m *matcher) back(s int, digit byte) int {
	i := int(digit) - '1'
	if i < 0 || i >= m.level || m.captures[i].length == captureOpen {
		m.t.Errorf("invalid capture index")
	}
	c := m.captures[i]
	if c.length < 0 || len(m.src)-s < c.length || m.src[c.start:c.start+c.length] != m.src[s:s+c.length] {
		return -1
	}
	return s + c.length
}

// classEnd returns the end of the character class that starts at p.
func (m *matcher) classEnd(p int) int {
	switch m.pat[p] {
	case '%':
		if p+1 >= len(m.pat) {
			m.t.Errorf("malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		i := p + 1
		if i < len(m.pat) && m.pat[i] == '^' {
			i++
		}
		for first := true; first || i >= len(m.pat) || m.pat[i] != ']'; first = false {
			if i >= len(m.pat) {
				m.t.Errorf("malformed pattern (missing ']')")
			}
			if m.pat[i] == '%' && i+1 < len(m.pat) {
				i++
			}
			i++
		}
		return i + 1
	}
	return p + 1
}

func (m *matcher) single(s, p, end int) bool {
	if s >= len(m.src) {
		return false
	}
	c := m.src[s]
	switch m.pat[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pat[p+1])
	case '[':
		return m.set(c, p, end-1)
	}
	return m.pat[p] == c
}

// set reports whether c is in the set from p to its bracket at end.
func (m *matcher) set(c byte, p, end int) bool {
	in := true
	p++
	if m.pat[p] == '^' {
		in = false
		p++
	}
	for ; p < end; p++ {
		switch {
		case m.pat[p] == '%':
			p++
			if inClass(c, m.pat[p]) {
				return in
			}
		case p+2 < end && m.pat[p+1] == '-':
			if m.pat[p] <= c && c <= m.pat[p+2] {
				return in
			}
			p += 2
		case m.pat[p] == c:
			return in
		}
	}
	return !in
}

var punctuation = []byte("!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~")

// inClass implements %a, %d and so on. An upper-case letter is the complement of its class.
func inClass(c, class byte) bool {
	var in bool
	switch class | 0x20 {
	case 'a':
		in = isLetter(c)
	case 'c':
		in = c < ' ' || c == 127
	case 'd':
		in = isDigit(c)
	case 'l':
		in = c >= 'a' && c <= 'z'
	case 'p':
		in = bytes.IndexByte(punctuation, c) >= 0
	case 's':
		in = isSpace(c)
	case 'u':
		in = c >= 'A' && c <= 'Z'
	case 'w':
		in = isLetter(c) || isDigit(c)
	case 'x':
		in = isHex(c)
	case 'z':
		in = c == 0
	default:
		return c == class
	}
	if !isLetter(class) {
		return c == class
	}
	return in == (class >= 'a')
}

// capture returns capture i; without captures the first is the whole match.
func (m *matcher) capture(i, start, end int) Value {
	if i >= m.level {
		if i > 0 {
			m.t.Errorf("invalid capture index")
		}
		return m.t.Substring(m.src, start, end)
	}
	switch c := m.captures[i]; c.length {
	case captureOpen:
		m.t.Errorf("unfinished capture")
		return Nil
	case capturePosition:
		return Int(c.start + 1)
	default:
		return m.t.Substring(m.src, c.start, c.start+c.length)
	}
}

// all returns the captures, or the whole match when there are none.
func (m *matcher) all(start, end int, whole bool) []Value {
	n := m.level
	if n == 0 && whole {
		n = 1
	}
	if n == 1 {
		return m.t.Return(m.capture(0, start, end))
	}
	total := 0 // the captures are unreachable by a scan until all are built
	for _, c := range m.captures[:n] {
		total += max(0, c.length)
	}
	m.t.State.Reserve(total)
	list := make([]Value, n)
	for i := range list {
		list[i] = m.capture(i, start, end)
	}
	return list
}
