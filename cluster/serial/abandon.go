package serial

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A committed delta blocks its slot until a majority has applied it. That may never happen: it may build on a write
// that only a failed node has, or patch a string that a concurrent write has replaced. The leader then abandons it.

// isLostWithout reports whether a version that only the silent acceptors may have counts as lost. An ordinary write is
// acknowledged by a majority of the stores, so it would have been found. Serial keys wait for every acceptor.
func (s *Service) isLostWithout(g *group, silent []ring.NodeID) bool {
	var answered []voter
	for _, id := range g.Replicas {
		if !slices.Contains(silent, id) {
			answered = append(answered, voter{id, id == s.Self && s.Peers.NeedsBootstrap()}) // others refuse meanwhile
		}
	}
	return len(silent) == 0 || (s.ordinary && g.isQuorum(answered) && !s.Coordinator.Lagging())
}

func (g *gaps) markLost(key object.Key, upTo causal.Time, keep time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, known := g.lost[key]; !known {
		time.AfterFunc(keep, func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			delete(g.lost, key)
		})
	}
	g.lost[key] = max(g.lost[key], upTo)
}

func (g *gaps) lostUpTo(key object.Key) causal.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lost[key]
}

// abandonLost replaces the lost deltas of the next entry whose requests have timed out.
func (t *term) abandonLost() {
	s := t.s
	for i, change := range t.state.previous {
		upTo := s.gaps.lostUpTo(change.Key)
		if upTo == 0 {
			continue
		}
		d := deltaOf(change)
		if d == nil || appliesAnywhere(d) || d.Dot.Time > upTo || s.age(d.Dot.Time) < s.timeout() ||
			s.Store.Covers(change.Key, d.Context()) {
			continue
		}
		s.Logger.Error("a committed change cannot be applied, and is abandoned", "slot", change.Slot)
		t.state.previous[i].Encoding = object.AppendDelta(nil, substituteFor(d))
		if s.Journal.On() {
			s.Journal.AddProposals(journal.Written, []engine.Proposal{t.state.previous[i]})
		}
		t.state.voidResults(change.Slot)
		t.unsettled = slices.DeleteFunc(t.unsettled, func(p *pending) bool {
			affected := slices.Contains(p.slots, change.Slot)
			if affected {
				t.fail(statusUnderReplicated, p)
			}
			return affected
		})
	}
}

// age returns how long ago a time was, by the store's clock.
func (s *Service) age(t causal.Time) time.Duration {
	now, _ := s.Store.Timestamp() // an error stops the node
	return now.Wall().Sub(t.Wall())
}

// substituteFor returns a delta that changes no cell, but starts a new actor epoch. A silent store may have applied d,
// and later dots of its actor would claim to have seen it.
func substituteFor(d *object.Delta) *object.Delta {
	dot := d.Dot
	dot.Time++
	if !mutant.Breaks("abandons-within-epoch") {
		dot.Birth = dot.Time
	}
	return &object.Delta{Dot: dot}
}

// appliesAnywhere reports whether a delta needs nothing of its key, like a substitute.
func appliesAnywhere(d *object.Delta) bool { return len(d.Base) == 0 && d.Patch == nil }
