package replication

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

const caughtUpPause = 20 * time.Millisecond

// CaughtUp waits until everything that the masters have written so far is applied. It reports false if the context ends
// first, or if a master is unreachable or is not the one being followed. An error means that waiting will not help.
func (s *Follower) CaughtUp(ctx context.Context) (bool, error) {
	t, all := s.State()
	notStreaming := func(p Progress) bool { return p.Phase != command.FollowStream }
	if len(all) == 0 || slices.ContainsFunc(all, notStreaming) {
		return false, nil
	}
	goals, err := s.positions(ctx, t, all)
	if goals == nil {
		return false, err
	}
	for {
		if _, now := s.State(); slices.EqualFunc(now, goals, hasReached) {
			s.noteEvictions()
			return true, nil
		}
		select {
		case <-ctx.Done():
			return false, nil
		case <-time.After(caughtUpPause):
		}
	}
}

func hasReached(p Progress, goal server) bool {
	return p.Phase == command.FollowStream && p.ReplID == goal.replID && p.Offset >= goal.offset
}

// positions queries the offset of each followed master. goals is nil unless they are the source's current masters. Only
// permanent errors are returned.
func (s *Follower) positions(ctx context.Context, t *Target, all []Progress) (goals []server, err error) {
	probe := s.newProber(t, dialTimeout)
	defer probe.close()
	var followed []shard
	for _, p := range all {
		goal, err := probe.server(ctx, p.Address)
		if permanent(err) {
			return nil, fmt.Errorf("%s: %w", p.Address, err)
		}
		if err != nil || (!goal.master && !goal.linkUp) {
			return nil, nil
		}
		goals, followed = append(goals, goal), append(followed, shard{address: p.Address, slots: p.Slots})
	}
	_, _, complete := probe.poll(ctx, followed)
	if !complete || goals[0].clustered != (all[0].Slots != nil) {
		return nil, nil
	}
	return goals, nil
}
