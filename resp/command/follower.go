package command

import (
	"context"
	"time"

	"github.com/kindredkv/kindred/resp/following"
)

// Follower has the cluster follow a Redis. *follow.Follower implements it.
type Follower interface {
	// Begin follows a Redis in place of what is followed. Without an error that could be reached.
	Begin(ctx context.Context, t following.Target) error
	// End ends it. Without force it refuses when something was skipped or has failed.
	End(force bool) error
	// CaughtUp waits until all that the masters have written so far is applied. It reports false when the context
	// ends first, or a master cannot be asked.
	CaughtUp(ctx context.Context) bool
	// State is what is followed, nil for nothing, and how far each of its masters is.
	State() (*following.Target, []following.Progress)
}

// Wrote reports whether clients have sent commands that may change keys since it was asked last.
func (h *Handler) Wrote() bool { return h.wrote.Load() && h.wrote.Swap(false) }

// drainTimeout bounds how long CLIENT PAUSE waits for the writes that began before it.
const drainTimeout = 200 * time.Millisecond

// DrainWrites waits for the writes that are in flight, so that the data stands still when CLIENT PAUSE has answered.
func (h *Handler) DrainWrites() {
	for range drainTimeout / time.Millisecond {
		if !h.wrote.Load() || h.Cluster.Quiet() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// NoteWrite notes such a command.
func (h *Handler) NoteWrite() { h.wrote.Store(true) }
