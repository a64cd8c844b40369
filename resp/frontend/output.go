package frontend

import "github.com/kindredkv/kindred/internal/mem"

// chunkSize is the size of an event loop's shared read buffers.
const chunkSize = 64 << 10

const (
	// blockSize is the size of the blocks in which small queued replies are coalesced.
	blockSize = 16 << 10
	// maxPooledReply is the capacity of the largest reply buffer that a driver reuses.
	maxPooledReply = 64 << 10
)

// output queues the replies that the socket has not accepted yet.
type output struct {
	blocks [][]byte
	sent   int   // bytes of blocks[0] already sent
	unsent int64 // total bytes queued
	held   int64 // total capacity of blocks
}

func (o *output) empty() bool { return len(o.blocks) == 0 }

// add queues b[sent:], and reports whether it took ownership of b rather than copying it. sent must be 0 unless the
// queue is empty.
func (o *output) add(b []byte, sent int) (took bool) {
	if len(b) == sent {
		return false
	}
	o.unsent += int64(len(b) - sent)
	if len(b)-sent >= blockSize/2 {
		o.blocks = append(o.blocks, b)
		o.sent += sent
		o.held += int64(cap(b))
		return true
	}
	b = b[sent:]
	if last := len(o.blocks) - 1; last >= 0 && cap(o.blocks[last])-len(o.blocks[last]) >= len(b) {
		o.blocks[last] = append(o.blocks[last], b...)
		return false
	}
	// Keep the first block small: most connections queue only a little.
	size := blockSize
	if len(o.blocks) == 0 {
		size = max(len(b), 1<<10)
	}
	o.blocks = append(o.blocks, append(make([]byte, 0, size), b...))
	o.held += int64(size)
	return false
}

// next returns the bytes to write next.
func (o *output) next() []byte { return o.blocks[0][o.sent:] }

// wrote records that n bytes of next were sent.
func (o *output) wrote(n int) {
	o.sent += n
	o.unsent -= int64(n)
	if o.sent < len(o.blocks[0]) {
		return
	}
	o.held -= int64(cap(o.blocks[0]))
	mem.Free(o.blocks[0])
	o.blocks[0] = nil
	o.blocks = o.blocks[1:]
	o.sent = 0
	if len(o.blocks) == 0 {
		o.blocks = nil
	}
}

// drop discards all contents.
func (o *output) drop() { *o = output{} }
