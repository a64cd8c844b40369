package frontend

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/internal/mem"
)

const (
	// minChunkSpace is the minimum buffer space offered to a read.
	minChunkSpace = 16 << 10
	// These bound the loop's free lists.
	maxFreeChunks, maxFreeBatches, maxFreeBuffers = 16, 32, 512
	// A round needs a batch for each connection that writes, so more are kept of those with up to smallBatch arguments.
	maxFreeSmallBatches, smallBatch = 256, 384
)

// chunk is a reference-counted read buffer shared by a loop's connections; successive reads are appended to it. A
// connection holds a reference while its commands run. They usually finish before the next read, which then reuses the
// same memory.
type chunk struct {
	data []byte
	used int
	refs int
}

func (c *chunk) space() []byte { return c.data[c.used:] }

// take returns the n bytes just read into space, and adds a reference.
func (c *chunk) take(n int) []byte {
	b := c.data[c.used : c.used+n : c.used+n]
	c.used += n
	c.refs++
	return b
}

// loopMemory pools the memory that a loop lends to busy connections. Only the loop's owner may use it.
type loopMemory struct {
	account *atomic.Int64 // is charged for the chunks
	current *chunk
	chunks  []*chunk // free list
	batches []*batch
	buffers [][]byte
}

// chunk returns a chunk with at least minChunkSpace free.
func (m *loopMemory) chunk() *chunk {
	if m.current != nil && len(m.current.space()) >= minChunkSpace {
		return m.current
	}
	if last := len(m.chunks) - 1; last >= 0 {
		m.current, m.chunks = m.chunks[last], m.chunks[:last]
		return m.current
	}
	m.account.Add(chunkSize)
	m.current = &chunk{data: make([]byte, chunkSize)}
	return m.current
}

// release drops one reference to c, which may be nil.
func (m *loopMemory) release(c *chunk) {
	if c == nil {
		return
	}
	c.refs--
	if c.refs > 0 {
		return
	}
	c.used = 0
	switch {
	case c == m.current:
	case len(m.chunks) < maxFreeChunks:
		m.chunks = append(m.chunks, c)
	default:
		m.account.Add(-chunkSize)
	}
}

func (m *loopMemory) getBatch() *batch {
	last := len(m.batches) - 1
	if last < 0 {
		return new(batch)
	}
	b := m.batches[last]
	m.batches = m.batches[:last]
	return b
}

func (m *loopMemory) putBatch(b *batch) {
	small := cap(b.args) <= smallBatch && len(m.batches) < maxFreeSmallBatches
	if small || (b.reusable() && len(m.batches) < maxFreeBatches) {
		m.batches = append(m.batches, b)
	}
}

func (m *loopMemory) getBuffer() []byte {
	last := len(m.buffers) - 1
	if last < 0 {
		return make([]byte, 0, 512)
	}
	b := m.buffers[last]
	m.buffers = m.buffers[:last]
	return b
}

func (m *loopMemory) putBuffer(b []byte) {
	if cap(b) <= maxPooledReply && len(m.buffers) < maxFreeBuffers {
		m.buffers = append(m.buffers, b)
	} else {
		mem.Free(b)
	}
}
