package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

// drainTimeout is how long End waits for changes to be applied.
const drainTimeout = 5 * time.Second

var errBehind = errors.New("the copy has not caught up: try again later, or drop the rest with FOLLOW STOP FORCE")

// End stops following. A Redis replica that is promoted has a whole snapshot and every change that it received, so
// without force End waits for the same, and otherwise refuses.
func (s *Follower) End(ctx context.Context, force bool) error {
	if !force {
		if err := s.drain(ctx); err != nil {
			return err
		}
	}
	return s.o.Register.DeleteAll(prefix)
}

// drain waits until the copy has caught up, or has all that its unreachable masters sent.
func (s *Follower) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	since := time.Now().UnixMilli()
	for caughtUp := false; ; {
		_, all := s.State()
		switch missing := incomplete(all); {
		case missing != "":
			return fmt.Errorf("the copy is incomplete, so only FOLLOW STOP FORCE ends it: %s", missing)
		case caughtUp, drained(all, since):
			return nil
		case ctx.Err() != nil:
			return errBehind
		}
		caughtUp, _ = s.CaughtUp(ctx) // a master that refuses counts as unreachable
		if !caughtUp {
			time.Sleep(refreshEvery)
		}
	}
}

// drained reports whether nothing is left to apply: no snapshot has begun, or each is complete and its stream has ended
// or is idle. Progress is saved periodically, so only a report after since, in Unix milliseconds, shows an idle stream.
func drained(all []Progress, since int64) bool {
	begun := func(p Progress) bool { return p.Overwrites || p.Marks != "" }
	pending := func(p Progress) bool {
		ended := p.Phase == command.FollowConnecting && p.Error != ""
		idle := p.Phase == command.FollowStream && p.Beat-max(since, p.LastIO) > beatEvery.Milliseconds()
		return p.ReplID == "" || p.Moving || p.InDoubt || p.Offset < p.Received || !(ended || idle)
	}
	return !slices.ContainsFunc(all, begun) || !slices.ContainsFunc(all, pending)
}

// incomplete names what was skipped or has failed; empty for nothing.
func incomplete(all []Progress) string {
	var reasons []string
	for _, p := range all {
		if p.Phase == command.FollowFailed {
			reasons = append(reasons, p.Error)
		}
		reasons = append(reasons, p.Reasons...)
	}
	return strings.Join(reasons, "; ")
}
