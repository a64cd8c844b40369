package frontend

import (
	"bytes"

	"github.com/kindredkv/kindred/resp"
)

// Batch limits. They keep one connection's pipeline from delaying the other connections of its loop, and keep the
// replies from growing far past the output limits.
const (
	maxBatch      = 1024    // commands
	maxBatchBytes = 4 << 20 // bytes of commands
	// maxPooledArgs is the capacity, in arguments, of the largest batch that is reused.
	maxPooledArgs = 8 << 10
)

// batch holds the commands that are passed to the Handler in one call.
type batch struct {
	commands [][][]byte
	args     [][]byte // backing array for the arguments of all commands
}

// clear drops the commands, so that the buffers they point into can be freed.
func (b *batch) clear() {
	clear(b.commands)
	clear(b.args)
	b.commands, b.args = b.commands[:0], b.args[:0]
}

// reusable reports whether the batch is small enough to pool.
func (b *batch) reusable() bool { return cap(b.args) <= maxPooledArgs }

// collect moves complete commands from in to the batch. On a protocol error, the commands before it stay in the batch.
func (b *batch) collect(in *input, limits *Limits, authenticated bool) resp.ProtocolError {
	allowed := resp.Bounds{MaxBulk: limits.MaxBulk, Unauthenticated: limits.NeedsAuth && !authenticated}
	limit := maxBatch
	if allowed.Unauthenticated {
		limit = 1 // the command may be AUTH, which raises the limits for the next
	}
	for size := len(in.data); len(b.commands) < limit && size-len(in.data) < maxBatchBytes; {
		start := len(b.args)
		args, v, f := in.take(allowed, b.args)
		if v == resp.Invalid {
			return f
		}
		if v == resp.Incomplete {
			break
		}
		if isHTTP(args[start]) {
			return resp.ErrCrossProtocol
		}
		b.args = args
		b.commands = append(b.commands, args[start:len(args):len(args)])
	}
	return resp.NoError
}

// isHTTP reports whether name is the first word of a line of an HTTP request. A web page can make a browser send such a
// request to a local server, with commands in its body (cross-protocol scripting).
func isHTTP(name []byte) bool {
	switch len(name) {
	case 4:
		return name[0]|' ' == 'p' && bytes.EqualFold(name, []byte("post"))
	case 5:
		return name[4] == ':' && bytes.EqualFold(name, []byte("host:"))
	default:
		return false
	}
}
