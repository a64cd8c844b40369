package frontend

import (
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
)

const (
	// directRead is the size of a command in progress from which on its bytes are read straight into its buffer.
	directRead = 16 << 10
	// keptSpans is how many spans a connection keeps between commands.
	keptSpans = 32
)

// input is what a connection has received and not consumed. The driver lends it a buffer to parse from; what is
// incomplete at the end moves to a buffer of the connection's own. That one holds a single incomplete command and is at
// most twice as large as what came of it, so that announcing much costs the client as much as it costs the server, and
// its growth copies each byte about once: time is linear in the bytes however they arrive.
type input struct {
	data  []byte // starts at the first byte of a command
	own   []byte // what data is in, from its first byte to its capacity; nil when the driver lent it, or it is empty
	parse resp.Parser
}

// add takes bytes that the driver lends until keep.
func (in *input) add(b []byte) {
	if len(in.data) == 0 {
		in.data, in.own = b, nil
		return
	}
	in.ahead(b)
}

// ahead takes a copy of bytes that come while commands that were taken are in use.
func (in *input) ahead(b []byte) {
	in.grow(len(b))
	in.data = append(in.data, b...)
	in.own = in.data
}

// room is where to read the rest of a large command to, nil when the driver should lend a buffer. It never reaches
// beyond the command as far as that is known, unless the command is about to go on.
func (in *input) room() []byte {
	if len(in.data) < directRead {
		return nil
	}
	if cap(in.data) == len(in.data) {
		in.grow(1)
	}
	return in.data[len(in.data):cap(in.data)]
}

// filled tells that n bytes were read to room.
func (in *input) filled(n int) {
	in.data = in.data[:len(in.data)+n]
	in.own = in.data
}

// argumentArrived reports that the argument that was coming in is complete, so that more can be known of the command.
func (in *input) argumentArrived() bool { return len(in.data) >= in.parse.Need() }

// grow makes place for n more bytes: the capacity doubles, but stops at the end of the argument that is coming in when
// that is nearer.
func (in *input) grow(n int) {
	least := len(in.data) + n
	if cap(in.data) >= least {
		return
	}
	size := max(least, 2*len(in.data))
	if room := in.parse.Room(); room >= least && room < size {
		size = room
	}
	grown := mem.Room(size)[:len(in.data)]
	mem.Copy(grown, in.data)
	in.data, in.own = grown, grown
}

// take parses the command at the start of what came. After faulty, it must not be called again.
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

// keep is called when nothing is left to take and the arguments taken are no longer in use: the driver's buffer is free
// afterwards.
func (in *input) keep() {
	in.parse.Shrink(keptSpans)
	switch {
	case len(in.data) == 0:
		in.data, in.own = nil, nil
	case in.own == nil:
		in.own = append(make([]byte, 0, max(minOwn, len(in.data))), in.data...)
		in.data = in.own
	case len(in.own) != len(in.data):
		// A command that began behind others moves to the front, once.
		in.data = append(make([]byte, 0, max(minOwn, len(in.data))), in.data...)
		in.own = in.data
	}
}

// minOwn is the least size of a connection's own buffer.
const minOwn = 64

// size is the memory that the connection itself holds.
func (in *input) size() int64 {
	return int64(cap(in.own)) + in.parse.Held()
}

// query is what the command in progress has cost so far.
func (in *input) query() int64 {
	return int64(len(in.data)) + in.parse.Used()
}

// drop forgets everything.
func (in *input) drop() { *in = input{} }
