package lua

import (
	"fmt"
	"strings"
)

// token is a token type. A single-character token is its own character code.
type token int

const (
	tokEOF token = iota + 256
	tokName
	tokString
	tokNumber
	tokConcat
	tokDots
	tokEq
	tokGe
	tokLe
	tokNe
	tokAnd
	tokBreak
	tokDo
	tokElse
	tokElseif
	tokEnd
	tokFalse
	tokFor
	tokFunction
	tokIf
	tokIn
	tokLocal
	tokNil
	tokNot
	tokOr
	tokRepeat
	tokReturn
	tokThen
	tokTrue
	tokUntil
	tokWhile
)

var tokenNames = [...]string{
	"<eof>", "<name>", "<string>", "<number>", "..", "...", "==", ">=", "<=", "~=", "and", "break", "do",
	"else", "elseif", "end",
	"false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat", "return", "then",
	"true", "until", "while",
}

var keywords = func() map[string]token {
	words := map[string]token{}
	for t := tokAnd; t <= tokWhile; t++ {
		words[tokenNames[t-tokEOF]] = t
	}
	return words
}()

func (t token) String() string {
	switch {
	case t >= tokEOF:
		return tokenNames[t-tokEOF]
	case t < ' ' || t == 127:
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// lexer splits source into tokens. Its methods panic with a syntaxError.
type lexer struct {
	src    string
	chunk  string // the chunk's name in errors
	pos    int
	line   int // of the token read last
	tokens int // read so far

	tok      token
	start    int // where tok begins
	str      string
	num      float64
	lastLine int // of the token before tok

	ahead *lexer // the state after the lookahead token, if peek was called
}

// syntaxError is a compile error message with its position.
type syntaxError string

func (l *lexer) fail(message string, near token) {
	if near != 0 {
		message += " near '" + l.tokenText(near) + "'"
	}
	panic(syntaxError(fmt.Sprintf("%s:%d: %s", l.chunk, l.line, message)))
}

// tokenText formats a token for an error: names, strings and numbers appear as in the source.
func (l *lexer) tokenText(t token) string {
	if t == tokName || t == tokString || t == tokNumber {
		return l.src[l.start:l.pos]
	}
	return t.String()
}

// next reads the next token.
func (l *lexer) next() {
	if l.ahead != nil {
		*l = *l.ahead
		return
	}
	l.lastLine = l.line
	l.tok = l.scan()
	l.tokens++
	if l.tokens > maxTokens {
		l.fail("chunk has too many tokens", 0)
	}
}

// peek returns the token after the current one.
func (l *lexer) peek() token {
	if l.ahead == nil {
		ahead := *l
		ahead.next()
		l.ahead = &ahead
	}
	return l.ahead.tok
}

func (l *lexer) char(at int) byte {
	if at < len(l.src) {
		return l.src[at]
	}
	return 0
}

func (l *lexer) scan() token {
	for {
		l.start = l.pos
		if l.pos >= len(l.src) {
			return tokEOF
		}
		c := l.src[l.pos]
		switch {
		case c == '\n' || c == '\r':
			l.newline()
			continue
		case isSpace(c):
			l.pos++
			continue
		case c == '-' && l.char(l.pos+1) == '-':
			l.comment()
			continue
		case isLetter(c) || c == '_':
			return l.name()
		case isDigit(c) || (c == '.' && isDigit(l.char(l.pos+1))):
			return l.number()
		case c == '"' || c == '\'':
			return l.quoted(c)
		case c == '[' && (l.char(l.pos+1) == '[' || l.char(l.pos+1) == '='):
			level := l.bracket()
			if level >= 0 {
				return l.long(level, tokString)
			}
			l.pos += -level
			l.fail("invalid long string delimiter", tokString)
		}
		return l.symbol(c)
	}
}

// newline skips a line ending of one or two characters.
func (l *lexer) newline() {
	c, d := l.src[l.pos], l.char(l.pos+1)
	l.pos++
	if l.pos < len(l.src) && (d == '\n' || d == '\r') && d != c {
		l.pos++
	}
	l.line++
}

func (l *lexer) comment() {
	l.pos += 2
	if l.char(l.pos) == '[' {
		if level := l.bracket(); level >= 0 {
			l.long(level, tokEOF)
			return
		}
	}
	for l.pos < len(l.src) && l.src[l.pos] != '\n' && l.src[l.pos] != '\r' {
		l.pos++
	}
}

func (l *lexer) name() token {
	for l.pos < len(l.src) && (isLetter(l.src[l.pos]) || isDigit(l.src[l.pos]) || l.src[l.pos] == '_') {
		l.pos++
	}
	l.str = l.src[l.start:l.pos]
	if t, ok := keywords[l.str]; ok {
		return t
	}
	return tokName
}

func (l *lexer) number() token {
	for isDigit(l.char(l.pos)) || l.char(l.pos) == '.' {
		l.pos++
	}
	if l.char(l.pos)|0x20 == 'e' {
		l.pos++
		if l.char(l.pos) == '+' || l.char(l.pos) == '-' {
			l.pos++
		}
	}
	for c := l.char(l.pos); isDigit(c) || isLetter(c) || c == '_'; c = l.char(l.pos) {
		l.pos++
	}
	f, ok := ParseNumber(l.src[l.start:l.pos])
	if !ok {
		l.fail("malformed number", tokNumber)
	}
	l.num = f
	return tokNumber
}

// symbols are the multi-character symbols, longest first.
var symbols = []struct {
	text string
	tok  token
}{{"...", tokDots}, {"..", tokConcat}, {"==", tokEq}, {">=", tokGe}, {"<=", tokLe}, {"~=", tokNe}}

func (l *lexer) symbol(c byte) token {
	for _, s := range symbols {
		if strings.HasPrefix(l.src[l.pos:], s.text) {
			l.pos += len(s.text)
			return s.tok
		}
	}
	l.pos++
	return token(c)
}

// bracket returns the level of the long bracket that starts here. If there is none, it returns the negated length of
// the partial match.
func (l *lexer) bracket() int {
	i := l.pos + 1
	for l.char(i) == '=' {
		i++
	}
	if l.char(i) == '[' {
		return i - l.pos - 1
	}
	return -(i - l.pos)
}

// long reads a string or comment in long brackets.
func (l *lexer) long(level int, kind token) token {
	first := l.line
	l.pos += level + 2
	if c := l.char(l.pos); l.pos < len(l.src) && (c == '\n' || c == '\r') {
		l.newline()
	}
	closing := "]" + strings.Repeat("=", level) + "]"
	end := strings.Index(l.src[l.pos:], closing)
	if end < 0 {
		l.skipLines(len(l.src))
		if kind == tokString {
			l.fail("unfinished long string", tokEOF)
		}
		l.fail("unfinished long comment", tokEOF)
	}
	text := l.src[l.pos : l.pos+end]
	l.skipLines(l.pos + end)
	l.pos += len(closing)
	if kind == tokString && l.line != first && strings.IndexByte(text, '\r') >= 0 {
		text = lineEnds(text)
	}
	l.str = text
	return kind
}

func (l *lexer) skipLines(end int) {
	for l.pos < end {
		if c := l.src[l.pos]; c == '\n' || c == '\r' {
			l.newline()
		} else {
			l.pos++
		}
	}
	l.pos = end
}

// lineEnds normalizes all line endings to line feeds.
func lineEnds(s string) string {
	return strings.NewReplacer("\r\n", "\n", "\n\r", "\n", "\r", "\n").Replace(s)
}

// escapes maps the letter after a backslash to the character it denotes.
var escapes = map[byte]byte{'a': '\a', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

func (l *lexer) quoted(quote byte) token {
	l.pos++
	begin := l.pos
	var text []byte
	escaped := false
	for {
		if l.pos >= len(l.src) {
			l.fail("unfinished string", tokEOF)
		}
		c := l.src[l.pos]
		switch {
		case c == '\n' || c == '\r':
			l.fail("unfinished string", tokString)
		case c == quote:
			l.str = l.src[begin:l.pos]
			if escaped {
				l.str = string(text)
			}
			l.pos++
			return tokString
		case c == '\\':
			if !escaped {
				text, escaped = append(text, l.src[begin:l.pos]...), true
			}
			text = l.escape(text)
			continue
		}
		if escaped {
			text = append(text, c)
		}
		l.pos++
	}
}

// escape reads an escape sequence.
func (l *lexer) escape(text []byte) []byte {
	l.pos++
	if l.pos >= len(l.src) {
		return text
	}
	c := l.src[l.pos]
	switch {
	case c == '\n' || c == '\r':
		l.newline()
		return append(text, '\n')
	case isDigit(c):
		code := 0
		for i := 0; i < 3 && isDigit(l.char(l.pos)); i++ {
			code = code*10 + int(l.src[l.pos]-'0')
			l.pos++
		}
		if code > 255 {
			l.fail("escape sequence too large", tokString)
		}
		return append(text, byte(code))
	}
	l.pos++
	if e, ok := escapes[c]; ok {
		c = e
	}
	return append(text, c)
}
