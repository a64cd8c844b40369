package replication

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// ErrFormat means that the input is not a stream of commands.
var ErrFormat = errors.New("bad format of commands")

// Commands reads commands as clients send them, one after the other.
type Commands struct {
	r  *bufio.Reader
	at int64 // bytes consumed
}

// NewCommands reads from the first command on.
func NewCommands(r io.Reader) *Commands { return &Commands{r: bufio.NewReaderSize(r, 64<<10)} }

// Offset returns the number of bytes consumed.
func (c *Commands) Offset() int64 { return c.at }

const (
	maxArguments     = 1 << 24
	maxArgumentBytes = 512 << 20
	// maxPrealloc bounds the memory allocated for an argument before its bytes are read.
	maxPrealloc  = 1 << 20
	maxLineBytes = 64 << 10
)

// Next returns the next command. The error is io.EOF after the last one, io.ErrUnexpectedEOF within one, and wraps
// ErrFormat for malformed input.
func (c *Commands) Next() (args [][]byte, err error) {
	for {
		line, err := c.line()
		switch {
		case err != nil:
			return nil, err
		case len(line) == 0 || line[0] == '#': // a keepalive or a timestamp annotation
			continue
		case line[0] != '*':
			return nil, fmt.Errorf("%w: %.20q at byte %d", ErrFormat, line, c.at-int64(len(line)))
		}
		n, err := strconv.Atoi(string(line[1:]))
		if err != nil || n < 1 || n > maxArguments {
			return nil, fmt.Errorf("%w: %.20q at byte %d", ErrFormat, line, c.at-int64(len(line)))
		}
		for range n {
			arg, err := c.argument()
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			if err != nil {
				return nil, err
			}
			args = append(args, arg)
		}
		return args, nil
	}
}

// line is a line without its end. It is valid until the next is read.
func (c *Commands) line() ([]byte, error) {
	line, err := c.r.ReadSlice('\n')
	c.at += int64(len(line))
	switch {
	case errors.Is(err, bufio.ErrBufferFull) || len(line) > maxLineBytes:
		return nil, fmt.Errorf("%w: a line that does not end, at byte %d", ErrFormat, c.at)
	case errors.Is(err, io.EOF) && len(line) > 0:
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	}
	return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
}

func (c *Commands) argument() ([]byte, error) {
	line, err := c.line()
	if err != nil {
		return nil, err
	}
	n, err := strconv.Atoi(string(bytes.TrimPrefix(line, []byte("$"))))
	if len(line) < 2 || line[0] != '$' || err != nil || n < 0 || n > maxArgumentBytes {
		return nil, fmt.Errorf("%w: %.20q at byte %d", ErrFormat, line, c.at-int64(len(line)))
	}
	arg := make([]byte, 0, min(n, maxPrealloc))
	for len(arg) < n {
		before := len(arg)
		arg = append(arg, make([]byte, min(n-before, maxPrealloc))...)
		got, err := io.ReadFull(c.r, arg[before:])
		c.at += int64(got)
		if err != nil {
			return nil, err
		}
	}
	var end [2]byte
	got, err := io.ReadFull(c.r, end[:])
	c.at += int64(got)
	if err != nil {
		return nil, err
	}
	if end != [2]byte{'\r', '\n'} {
		return nil, fmt.Errorf("%w: an argument is longer than it says, at byte %d", ErrFormat, c.at)
	}
	return arg, nil
}
