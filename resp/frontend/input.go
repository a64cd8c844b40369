package frontend

import (
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
)

const (
	// directRead is the size of a partial command at which further bytes are read directly into its own buffer.
	directRead = 16 << 10
	// maxKeptSpans is the number of argument spans that a connection's parser keeps between commands.
	maxKeptSpans = 32
)

// input holds the bytes that a connection has received but not consumed. Commands are parsed in place from a buffer
// lent by the driver, and a trailing partial command is then moved to a buffer that the connection owns. That buffer is
// at most twice the size of the bytes received, so announcing a large argument allocates nothing. It grows by doubling,
// so time is linear in the input however it is fragmented.
type input struct {
	data  []byte // starts at the first byte of a command
	own   []byte // the owned buffer behind data; nil if data is borrowed or empty
	parse resp.Parser
}

// add appends b, which the driver lends until the next call to detach.
func (in *input) add(b []byte) {
	if len(in.data) == 0 {
		in.data, in.own = b, nil
		return
	}
	in.appendCopy(b)
}

// appendCopy appends a copy of b. It is safe while commands parsed earlier are still in use.
func (in *input) appendCopy(b []byte) {
	in.grow(len(b))
	in.data = append(in.data, b...)
	in.own = in.data
}

// space returns the buffer to read the remainder of a large command into, or nil if the driver should lend one. The
// buffer grows no further than the known extent of the command requires.
func (in *input) space() []byte {
	if len(in.data) < directRead {
		return nil
	}
	if cap(in.data) == len(in.data) {
		old := in.own
		in.grow(1)
		mem.Free(old)
	}
	return in.data[len(in.data):cap(in.data)]
}

// filled records that n bytes were read into space.
func (in *input) filled(n int) {
	in.data = in.data[:len(in.data)+n]
	in.own = in.data
}

// argumentArrived reports whether the current argument is complete, so that parsing can make progress.
func (in *input) argumentArrived() bool { return len(in.data) >= in.parse.Need() }

// grow makes space for n more bytes. The capacity doubles, but beyond the pooled sizes it stops at the end of the
// current argument if that comes first.
func (in *input) grow(n int) {
	needed := len(in.data) + n
	if cap(in.data) >= needed {
		return
	}
	if mem.Pooled(needed) {
		in.data = mem.GrowShared(in.data, n)
		in.own = in.data
		return
	}
	size := max(needed, 2*len(in.data))
	if space := in.parse.Room(); space >= needed && space < size {
		size = space
	}
	grown := mem.Uninitialized(size)[:len(in.data)]
	mem.Copy(grown, in.data)
	in.data, in.own = grown, grown
}

// take parses and consumes the next command. It must not be called again after it has returned resp.Invalid.
func (in *input) take(b resp.Bounds, argv [][]byte) ([][]byte, resp.Status, resp.ProtocolError) {
	for {
		var n int
		var v resp.Status
		var f resp.ProtocolError
		argv, n, v, f = in.parse.Next(in.data, b, argv)
		in.data = in.data[n:]
		if v != resp.Empty {
			return argv, v, f
		}
	}
}

// detach copies any unparsed bytes out of the driver's buffer, which the driver may then reuse. The arguments returned
// by take must be out of use.
func (in *input) detach() {
	in.parse.Shrink(maxKeptSpans)
	old := in.own
	switch len(in.data) {
	case 0:
		in.own = nil
	case len(old):
		return
	default: // the partial command is borrowed, or follows consumed ones
		in.own = append(mem.Grow(nil, max(minOwn, len(in.data))), in.data...)
	}
	in.data = in.own
	mem.Free(old)
}

// minOwn is the minimum size of a connection's own buffer.
const minOwn = 64

// size returns the memory that the input owns.
func (in *input) size() int64 {
	return int64(cap(in.own)) + in.parse.Held()
}

// query returns the bytes that count against Limits.MaxQuery.
func (in *input) query() int64 {
	return int64(len(in.data)) + in.parse.Used()
}

// drop discards all contents.
func (in *input) drop() { *in = input{} }
