package frontend

import (
	"context"
	"sync/atomic"
	"time"
)

// suspension records whether the handler is finishing a batch asynchronously. The counter is incremented at the start
// and end of each such batch, so an odd value means one is running and also identifies it.
type suspension struct{ n atomic.Uint32 }

func (s *suspension) begin()     { s.n.Add(1) }
func (s *suspension) end()       { s.n.Add(1) }
func (s *suspension) Load() bool { return s.n.Load()%2 == 1 }

// awaitInterval is the polling interval of AwaitBatches.
const awaitInterval = 10 * time.Millisecond

// AwaitBatches waits until the currently suspended batches of all sessions other than except have finished, or ctx
// ends. It does not wait for batches that start later or are blocked on other clients. It also returns if the server is
// paused, since the pause may be holding the batches back.
func (s *Server) AwaitBatches(ctx context.Context, except *Session) error {
	waiting := map[*conn]uint32{}
	for _, c := range s.all() {
		if n := c.suspended.n.Load(); n%2 == 1 && &c.Session != except && !c.blocked.Load() {
			waiting[c] = n
		}
	}
	ticker := time.NewTicker(awaitInterval)
	defer ticker.Stop()
	for {
		for c, n := range waiting {
			if c.suspended.n.Load() != n || c.blocked.Load() {
				delete(waiting, c)
			}
		}
		if len(waiting) == 0 || s.Paused() != NotPaused {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
