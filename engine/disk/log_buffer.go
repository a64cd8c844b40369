package disk

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/internal/mem"
)

const (
	// frameBytes is the capacity of a reusable frame.
	frameBytes = 256 << 10
	// largeEntryBytes is the size above which an entry gets its own frame, and is copied outside the mutex.
	largeEntryBytes = 64 << 10
)

var framePool = sync.Pool{New: func() any { return new([frameBytes]byte) }}

// logBuffer holds the entries that are appended but not yet written, as frames with blank headers.
type logBuffer struct {
	mu      sync.Mutex    // guards the frames and changes of end
	full    [][]byte      // oldest first
	current []byte        // follows full; nil or not empty
	end     atomic.Uint64 // the Position after the last entry
	forced  atomic.Uint64 // that after the last forced one
}

// advance moves the end past an entry. mu must be held.
func (b *logBuffer) advance(bytes int, forced bool) Position {
	end := b.end.Add(uint64(bytes))
	if forced {
		b.forced.Store(end)
	}
	return Position(end)
}

func (b *logBuffer) append(entry []byte, forced bool) Position {
	if len(entry) > largeEntryBytes {
		return b.appendLarge(entry, forced)
	}
	b.mu.Lock()
	if len(entry) > cap(b.current)-len(b.current) {
		b.replaceCurrent(newFrame(len(entry)))
	}
	b.current = append(b.current, entry...)
	end := b.advance(len(entry), forced)
	b.mu.Unlock()
	return end
}

func (b *logBuffer) appendLarge(entry []byte, forced bool) Position {
	frame := mem.Append(newFrame(len(entry)), entry)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replaceCurrent(frame)
	return b.advance(len(entry), forced)
}

func (b *logBuffer) replaceCurrent(frame []byte) {
	if b.current != nil {
		b.full = append(b.full, b.current)
	}
	b.current = frame
}

// take removes and returns all frames. The buffer reuses the memory of the list that it is given in exchange.
func (b *logBuffer) take(list [][]byte) [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replaceCurrent(nil)
	list, b.full = b.full, list[:0]
	return list
}

// newFrame returns an empty frame with capacity for at least n bytes of payload.
func newFrame(n int) []byte {
	if frameHeaderBytes+n > frameBytes {
		return mem.Uninitialized(frameHeaderBytes + n)[:frameHeaderBytes]
	}
	return framePool.Get().(*[frameBytes]byte)[:frameHeaderBytes]
}

func releaseFrame(frame []byte) {
	if cap(frame) == frameBytes {
		framePool.Put((*[frameBytes]byte)(frame[:frameBytes]))
	}
}
