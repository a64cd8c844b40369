package command

import (
	"context"
	"time"
)

// Follower replicates a Redis into the cluster. *follow.Follower implements it.
type Follower interface {
	// Begin starts following t, replacing any current target. A nil error means that t was reachable.
	Begin(ctx context.Context, t FollowTarget) error
	// End stops following. Without force it waits for pending changes, and refuses if the copy stays incomplete.
	End(ctx context.Context, force bool) error
	// CaughtUp waits until everything that the masters have written so far is applied. It reports false if the context
	// ends first or a master is unreachable. An error means that waiting will not help, as with a wrong password.
	CaughtUp(ctx context.Context) (bool, error)
	// State returns the current target, or nil, and the progress for each of its masters.
	State() (*FollowTarget, []FollowProgress)
}

// Wrote reports whether clients have sent a command that may change keys since the previous call.
func (h *Handler) Wrote() bool { return h.wrote.Load() && h.wrote.Swap(false) }

// drainTimeout bounds how long CLIENT PAUSE waits for the writes that began before it.
const drainTimeout = 200 * time.Millisecond

// DrainWrites waits for writes in flight, so that the data does not change after CLIENT PAUSE has replied.
func (h *Handler) DrainWrites() {
	for range drainTimeout / time.Millisecond {
		if !h.wrote.Load() || h.Cluster.Quiet() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// NoteWrite records a write for Wrote.
func (h *Handler) NoteWrite() { h.wrote.Store(true) }
