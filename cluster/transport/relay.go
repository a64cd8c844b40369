package transport

import (
	"slices"
	"sync"
)

// relay makes the goroutine that reads replies write the messages they trigger, such as a coordinator's reply to a
// forwarded command once its replicas have responded. Waking the writer instead would take a second thread, and the
// first reply of a group would be written without the others.
type relay struct {
	mu      sync.Mutex // guards the fields below; acquired after an endpoint's mu
	readers int        // between begin and end
	waiting []*endpoint
}

// begin defers the writing of short messages until the next end. Every begin must be followed by an end.
func (r *relay) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.readers++
}

// defers reports whether a reader will flush w, and registers w if so.
func (r *relay) defers(w *endpoint) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.readers > 0 && !slices.Contains(r.waiting, w) {
		r.waiting = append(r.waiting, w)
	}
	return r.readers > 0
}

// end writes the deferred messages, as far as it can without blocking.
func (r *relay) end() {
	var buf [8]*endpoint
	r.mu.Lock()
	waiting := append(buf[:0], r.waiting...)
	clear(r.waiting)
	r.readers, r.waiting = r.readers-1, r.waiting[:0]
	r.mu.Unlock()
	for _, w := range waiting {
		w.push()
	}
}
