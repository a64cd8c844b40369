package demo

import (
	"sync"
	"time"
)

// Counts are the clients' observations.
type Counts struct {
	Commands int64 `json:"commands"`
	// Failed counts commands that succeeded on no node.
	Failed int64 `json:"failed"`
	// Stale counts reads older than the client's latest acknowledged write, and Lost reads that found nothing.
	Stale int64 `json:"stale"`
	Lost  int64 `json:"lost"`
	// Moved counts failovers to another node.
	Moved int64 `json:"moved"`
	// Longest is the maximum latency without a failover and Longer the maximum with one, in microseconds.
	Longest int64 `json:"longest"`
	Longer  int64 `json:"longer"`
}

// tally keeps counts since the start of the demo, and since the last action on a node.
type tally struct {
	mu         sync.Mutex // guards both
	all, since Counts
}

func (t *tally) each(change func(*Counts)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.all)
	change(&t.since)
}

// succeeded records a command that eventually succeeded.
func (t *tally) succeeded(waited time.Duration, moved bool) {
	t.each(func(c *Counts) {
		c.Commands++
		if moved {
			c.Longer = max(c.Longer, waited.Microseconds())
		} else {
			c.Longest = max(c.Longest, waited.Microseconds())
		}
	})
}

// read records a read. A number greater than want comes from a write whose acknowledgment was lost.
func (t *tally) read(got, want int64) {
	t.each(func(c *Counts) {
		switch {
		case want > 0 && got == 0:
			c.Lost++
		case got < want:
			c.Stale++
		}
	})
}

// begin resets the counts since the last action.
func (t *tally) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = Counts{}
}

func (t *tally) now() (all, since Counts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.all, t.since
}
