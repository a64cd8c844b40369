package resp

import (
	"bytes"
	"math"

	"github.com/kindredkv/kindred/internal/redisint"
)

// Bounds of the protocol, which are Redis's.
const (
	MaxLine                  = 64 << 10      // bytes of an inline command, or of a line that announces a length
	MaxArgs                  = math.MaxInt32 // arguments of a command; MaxQuery bounds their memory
	maxUnauthenticatedArgs   = 10            // the same before authentication
	maxUnauthenticatedLength = 16 << 10      // bytes of an argument before authentication
)

// span is an argument as offsets from the start of its command: the buffer may move while the command comes in.
type span struct{ start, end int }

// ArgOverhead is the memory of a span, and of the slice that it becomes.
const ArgOverhead = 16 + 24

// Parser finds commands in bytes. Of a command that is not complete it remembers how far it came, so that every byte is
// looked at once however it arrives. The zero parser is at the start of a command.
type Parser struct {
	pos     int    // all before it is parsed, from the start of the command
	scanned int    // from pos on, how much is known to hold no line end
	missing int    // arguments still to come; 0: the command's head is to come
	bulk    int    // the length of the argument at pos, when inBulk
	inBulk  bool   // the length of the next argument has been read
	args    []span // the complete arguments
}

// Bounds are what a parser allows.
type Bounds struct {
	MaxBulk         int64
	Unauthenticated bool // the client has to authenticate first
}

// Status is what a parser makes of bytes.
type Status uint8

const (
	Incomplete Status = iota
	Complete          // a command with at least one argument
	Empty             // a command without any, which is ignored
	Invalid
)

// Next parses the command at the start of data, which holds the same bytes as at the last call and perhaps more. When
// the verdict is complete or empty, n is the command's length; when complete, its arguments are appended to argv and point
// into data, which an inline command's quotes may have changed.
func (p *Parser) Next(data []byte, b Bounds, argv [][]byte) (_ [][]byte, n int, v Status, f ProtocolError) {
	if p.missing == 0 {
		if len(data) == 0 {
			return argv, 0, Incomplete, NoError
		}
		if data[0] != '*' {
			return p.inline(data, argv)
		}
		if v, f = p.head(data, b); v != Complete {
			n = p.pos
			p.reset(v)
			return argv, n, v, f
		}
	}
	if v, f = p.arguments(data, b); v != Complete {
		return argv, 0, v, f
	}
	for _, a := range p.args {
		argv = append(argv, data[a.start:a.end:a.end])
	}
	n = p.pos
	p.reset(Complete)
	return argv, n, Complete, NoError
}

// reset begins a new command unless the present one is incomplete. The spans' memory is kept.
func (p *Parser) reset(v Status) {
	if v != Incomplete {
		*p = Parser{args: p.args[:0]}
	}
}

// Need is the length of the command as far as it is known, in bytes.
func (p *Parser) Need() int {
	if p.inBulk {
		return p.pos + p.bulk + 2
	}
	return p.pos
}

// Room is need with a little for the arguments behind that which comes in, so that the options behind a large value do not make its memory
// grow once more.
func (p *Parser) Room() int {
	if !p.inBulk {
		return p.pos
	}
	return p.Need() + optionRoom*min(p.missing-1, maxOptions)
}

const (
	optionRoom = 32 // bytes of an option with its length
	maxOptions = 32
)

// head parses the number of arguments. Complete means that arguments follow.
func (p *Parser) head(data []byte, b Bounds) (Status, ProtocolError) {
	line, ok := p.line(data)
	if !ok {
		if len(data) > MaxLine {
			return Invalid, ErrMultibulkLine
		}
		return Incomplete, NoError
	}
	count, ok := redisint.Parse(line[1:])
	switch {
	case !ok || count > MaxArgs:
		return Invalid, ErrMultibulkLength
	case count > maxUnauthenticatedArgs && b.Unauthenticated:
		return Invalid, ErrUnauthenticatedCount
	case count <= 0:
		return Empty, NoError
	}
	p.missing = int(count)
	return Complete, NoError
}

// arguments parses the arguments that are missing.
func (p *Parser) arguments(data []byte, b Bounds) (Status, ProtocolError) {
	for p.missing > 0 {
		if !p.inBulk {
			if v, f := p.length(data, b); v != Complete {
				return v, f
			}
		}
		if len(data)-p.pos < p.bulk+2 {
			return Incomplete, NoError
		}
		p.args = append(p.args, span{p.pos, p.pos + p.bulk})
		p.pos += p.bulk + 2 // Redis does not look at the line end either
		p.inBulk = false
		p.missing--
	}
	return Complete, NoError
}

// length parses the line before an argument.
func (p *Parser) length(data []byte, b Bounds) (Status, ProtocolError) {
	start := p.pos
	if n, size := shortLength(data[start:]); size > 0 && int64(n) <= b.MaxBulk {
		p.pos, p.scanned, p.bulk, p.inBulk = start+size, 0, n, true
		return Complete, NoError
	}
	line, ok := p.line(data)
	if !ok {
		if len(data)-start > MaxLine {
			return Invalid, ErrBulkLine
		}
		return Incomplete, NoError
	}
	if line[0] != '$' {
		return Invalid, errExpectedDollar(line[0])
	}
	n, ok := redisint.Parse(line[1:])
	switch {
	case !ok || n < 0 || n > b.MaxBulk:
		return Invalid, ErrBulkLength
	case n > maxUnauthenticatedLength && b.Unauthenticated:
		return Invalid, ErrUnauthenticatedLength
	}
	p.bulk, p.inBulk = int(n), true
	return Complete, NoError
}

// shortLength reads the line before an argument of 1 to 999 bytes, as nearly all are, and tells its size. That is 0 for anything else.
func shortLength(b []byte) (n, size int) {
	if len(b) < len("$999\r\n") || b[0] != '$' || b[1]-'1' > 8 {
		return 0, 0
	}
	for size = 1; size < len("$999") && b[size]-'0' <= 9; size++ {
		n = 10*n + int(b[size]-'0')
	}
	if b[size] != '\r' {
		return 0, 0
	}
	return n, size + 2
}

// line takes the line at pos, without its end: a carriage return and whatever byte follows. Like Redis it is content with
// that. An empty line is one byte long, so that there is always a byte to judge.
func (p *Parser) line(data []byte) ([]byte, bool) {
	rest := data[p.pos:]
	i := bytes.IndexByte(rest[p.scanned:], '\r')
	if i < 0 {
		p.scanned = len(rest)
		return nil, false
	}
	i += p.scanned
	if i+1 >= len(rest) {
		p.scanned = i
		return nil, false
	}
	p.pos += i + 2
	p.scanned = 0
	return rest[:max(i, 1)], true
}

// inline parses a command that is a line of words, as a person types it.
func (p *Parser) inline(data []byte, argv [][]byte) (_ [][]byte, n int, v Status, f ProtocolError) {
	i := bytes.IndexByte(data[p.scanned:], '\n')
	if i < 0 {
		if p.scanned = len(data); p.scanned > MaxLine {
			return argv, 0, Invalid, ErrInlineTooBig
		}
		return argv, 0, Incomplete, NoError
	}
	i += p.scanned
	if i > MaxLine { // as if it had come byte by byte
		return argv, 0, Invalid, ErrInlineTooBig
	}
	line := data[:i]
	if i > 0 && line[i-1] == '\r' {
		line = line[:i-1]
	}
	before := len(argv)
	argv, ok := splitWords(line, argv)
	switch {
	case !ok:
		v, f = Invalid, ErrQuotes
	case len(argv) == before:
		v = Empty
	default:
		v = Complete
	}
	p.reset(v)
	return argv, i + 1, v, f
}

// Used is the memory in bytes that the arguments of the incomplete command need, without their contents.
func (p *Parser) Used() int64 { return int64(len(p.args)) * ArgOverhead }

// Held is the memory in bytes that the parser keeps for arguments.
func (p *Parser) Held() int64 { return int64(cap(p.args)) * ArgOverhead }

// Shrink releases that memory if it has room for more than keep arguments and no command is incomplete.
func (p *Parser) Shrink(keep int) {
	if cap(p.args) > keep && p.missing == 0 {
		p.args = nil
	}
}
