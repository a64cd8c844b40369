package region

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// When tombstones may go. See "Deletion" in DESIGN.md.

// IsShared reports whether other regions have a key too.
func (s *Service) IsShared(key object.Key) bool {
	t := s.topology.Load()
	return t.linked() && t.isShared(key)
}

// MayReap reports whether asking the other regions about a tombstone of some time can succeed.
func (s *Service) MayReap(key object.Key, deleted causal.Time) bool {
	if !s.IsShared(key) || mutant.Breaks("region-reaps-alone") {
		return true
	}
	return !slices.ContainsFunc(s.topology.Load().others, func(m member) bool {
		l := s.progress.link(m.id)
		return l.State != StateStreaming || l.Cause != "" || min(l.Saved, l.Confirmed.Time) < deleted
	})
}

// ConfirmReap reports for each of this store's tombstones whether no other region can bring back what it has deleted.
func (s *Service) ConfirmReap(ctx context.Context, keys []object.Key) (confirmed []bool) {
	t := s.topology.Load()
	confirmed = make([]bool, len(keys))
	var shared []object.Key
	var indexes []int
	var deleted []causal.Time
	for i, key := range keys {
		confirmed[i] = !s.IsShared(key) || mutant.Breaks("region-reaps-alone")
		if confirmed[i] {
			continue
		}
		if o, err := s.o.Store.Peek(key); err == nil && o != nil {
			shared, indexes, deleted = append(shared, key), append(indexes, i), append(deleted, o.Context.Newest())
		}
	}
	if len(shared) == 0 {
		return confirmed
	}
	votes, err := s.collectVotes(ctx, t, shared)
	if err != nil {
		s.o.Logger.Debug("other regions hold back tombstones", "reason", err)
		return confirmed
	}
	for j, i := range indexes {
		confirmed[i] = !slices.ContainsFunc(votes, func(v *response) bool {
			return j >= len(v.Agreed) || !v.Agreed[j] || v.Floor < deleted[j]
		})
	}
	return confirmed
}

// collectVotes asks all regions, and then waits until nothing that they have sent before can still be applied here.
func (s *Service) collectVotes(ctx context.Context, t *topology, keys []object.Key) (votes []*response, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute+2*s.o.OldestMessage())
	defer cancel()
	for _, m := range t.others {
		v, err := s.call(ctx, m, request{Method: methodVote, Body: encodeKeys(keys...)})
		if err != nil {
			return nil, err
		}
		votes = append(votes, v)
	}
	for i, m := range t.others {
		passed := func() bool { return s.progress.link(m.id).Saved >= votes[i].Clock }
		if err := s.progress.changed.await(ctx, passed); err != nil {
			return nil, err
		}
	}
	if s.topology.Load().digest != t.digest {
		return nil, errors.New("the regions have changed")
	}
	return votes, nil
}

// vote answers methodVote. Up to Floor this region has had every delete, so where all replicas of a key agree, none has
// an older version. A write that had read one before ends by Clock.
func (s *Service) vote(r *request, m *response) error {
	keys, err := changesOf(r.Body)
	if err != nil {
		return err
	}
	t, saved := s.topology.Load(), s.checkpoint.positions()
	m.Floor = math.MaxUint64
	for _, other := range t.others {
		position := saved[other.id]
		m.Floor = min(m.Floor, position.Complete.Mark.Time)
		if len(position.pending(t.rescans(other, saved))) > 0 {
			return errors.New("it is catching up")
		}
	}
	p := s.poll(question{Op: opDigests, body: r.Body}).readable(r.Topology)
	if err := p.require(Complete); err != nil {
		return err
	}
	m.Clock = before(p.clock(), -s.o.OldestMessage())
	for i, c := range keys {
		m.Agreed = append(m.Agreed, !p.table.Changing() && p.agrees(i, p.table.Primaries(c.Key.Slot())))
	}
	return nil
}

// agrees reports whether all primaries have the same version of a key, or none, and no other node has another.
func (p *poll) agrees(key int, primaries []ring.NodeID) bool {
	first := p.answers[primaries[0]].Digests[key]
	for id, a := range p.answers {
		if own := a.Digests[key]; own != first && (own != 0 || slices.Contains(primaries, id)) {
			return false
		}
	}
	return first != unapplied
}
