package replication

import (
	"context"
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/following"
)

const caughtUpPause = 20 * time.Millisecond

// CaughtUp waits until all that the masters have written so far is applied. It reports false when the context ends
// first, or when a master cannot be asked or is not the one that is being followed.
func (s *Follower) CaughtUp(ctx context.Context) bool {
	t, all := s.State()
	notStreaming := func(p Progress) bool { return p.Phase != following.Stream }
	if len(all) == 0 || slices.ContainsFunc(all, notStreaming) {
		return false
	}
	goals, ok := s.positions(ctx, t, all)
	if !ok {
		return false
	}
	for {
		if _, now := s.State(); slices.EqualFunc(now, goals, hasReached) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(caughtUpPause):
		}
	}
}

func hasReached(p Progress, goal server) bool {
	return p.Phase == following.Stream && p.ReplID == goal.replID && p.Offset >= goal.offset
}

// positions asks the master of each progress how far its stream is. ok is false unless they are the source's masters.
func (s *Follower) positions(ctx context.Context, t *Target, all []Progress) (goals []server, ok bool) {
	ask := s.newSurvey(t, dialTimeout)
	defer ask.close()
	var followed []shard
	for _, p := range all {
		goal, err := ask.server(ctx, p.Address)
		if err != nil || !goal.master && !goal.linkUp {
			return nil, false
		}
		goals, followed = append(goals, goal), append(followed, shard{address: p.Address, slots: p.Slots})
	}
	return goals, !goals[0].clustered || ask.agreed(ctx, followed)
}
