package transport

import (
	"slices"
	"sync"
)

// relay has the reader of replies write the messages that they bring about. A coordinator answers a forwarded command when its replicas have answered.
// Waking a writer for that would take a second thread, and the first reply of a group would leave without the others.
type relay struct {
	mu      sync.Mutex // guards both; it is taken under that of a wire
	readers int        // between begin and end
	waiting []*wire
}

// begin lets short messages from now on wait, until the next end. Every begin is followed by one.
func (r *relay) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readers++
}

// takes reports whether a reader will write what a connection has.
func (r *relay) takes(w *wire) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.readers > 0 && !slices.Contains(r.waiting, w) {
		r.waiting = append(r.waiting, w)
	}
	return r.readers > 0
}

// end writes the messages that wait, as far as that goes without waiting for a peer.
func (r *relay) end() {
	var room [8]*wire
	r.mu.Lock()
	waiting := append(room[:0], r.waiting...)
	clear(r.waiting)
	r.readers, r.waiting = r.readers-1, r.waiting[:0]
	r.mu.Unlock()
	for _, w := range waiting {
		w.push()
	}
}
