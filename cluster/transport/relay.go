package transport

import (
	"slices"
	"sync"
)

// relay collects the connections that are sent short messages between Hold and Release, so that the goroutine that
// releases writes to each once. Waking the writer instead would take a second thread, and the first message of a group
// would be written without the others.
type relay struct {
	mu      sync.Mutex // guards the fields below; acquired after an endpoint's mu
	holders int        // between begin and end
	waiting []*endpoint
}

// begin defers the writing of short messages until the next end. Every begin must be followed by an end.
func (r *relay) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.holders++
}

// defers reports whether a holder will flush w, and registers w if so.
func (r *relay) defers(w *endpoint) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holders > 0 && !slices.Contains(r.waiting, w) {
		r.waiting = append(r.waiting, w)
	}
	return r.holders > 0
}

// end writes the deferred messages, as far as it can without blocking.
func (r *relay) end() {
	var buf [8]*endpoint
	r.mu.Lock()
	waiting := append(buf[:0], r.waiting...)
	clear(r.waiting)
	r.holders, r.waiting = r.holders-1, r.waiting[:0]
	r.mu.Unlock()
	for _, w := range waiting {
		w.push()
	}
}
