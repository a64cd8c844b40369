package serial

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A store that has missed a change cannot apply the next delta of that key. No vote waits for it: the acceptor reports
// the slot as missing, and fetches the key in the background.

var (
	// errBehind means that the store misses a version of a key, and could not fetch it now.
	errBehind = errors.New("a version of the key could not be fetched")
	// errLost means that no acceptor has that version.
	errLost = errors.New("no replica has a version of the key")
)

// gaps holds the changes that wait for a fetch.
type gaps struct {
	mu      sync.Mutex               // guards the fields below
	waiting map[object.Slot][]missed // has a slot while its worker runs
	// lost has the times of recent deltas that build on a version which no replica has. They must not block their slots
	// forever, so they count as applied.
	lost map[object.Key]causal.Time
}

// missed is changes of one slot that the store could not apply.
type missed struct {
	leader  ring.NodeID
	changes []engine.Proposal
	at      time.Time
}

// maxMissed bounds the list of a slot. Anti-entropy brings what is left out.
const maxMissed = 256

// backfill applies changes of one slot later, when the store has what they build on.
func (s *Service) backfill(leader ring.NodeID, changes []engine.Proposal) {
	s.gaps.mu.Lock()
	defer s.gaps.mu.Unlock()
	slot := changes[0].Slot
	list, active := s.gaps.waiting[slot]
	if len(list) < maxMissed {
		s.gaps.waiting[slot] = append(list, missed{leader, changes, time.Now()})
	}
	if !active {
		s.start(func() {
			for list := s.gaps.take(slot); len(list) > 0; list = s.gaps.take(slot) {
				for _, m := range list {
					s.fill(m)
				}
			}
		})
	}
}

func (g *gaps) take(slot object.Slot) []missed {
	g.mu.Lock()
	defer g.mu.Unlock()
	list := g.waiting[slot]
	g.waiting[slot] = nil
	if len(list) == 0 {
		delete(g.waiting, slot)
	}
	return list
}

func (s *Service) fill(m missed) {
	for i, change := range m.changes {
		base, _, err := contextsOf(change)
		if err != nil || time.Since(m.at) > s.timeout()/2 {
			return
		}
		follows := slices.ContainsFunc(m.changes[:i], func(p engine.Proposal) bool { return p.Key == change.Key })
		if !follows {
			err = s.catchUp(m.leader, change.Key, base)
		}
		if errors.Is(err, errLost) {
			s.Logger.Error("a committed change cannot be applied", "slot", change.Slot, "error", err)
			s.gaps.markLost(change.Key, newestOf(m.changes), s.timeout())
		} else if err != nil {
			return
		}
	}
	if time.Since(m.at) <= s.timeout()/2 { // reaping relies on a bound on the age of changes
		c := &slotChanges{a: &application{s: s}, changes: m.changes}
		c.Slot, c.Func = m.changes[0].Slot, c
		s.Store.Run(&c.Task)
	}
}

func (g *gaps) markLost(key object.Key, upTo causal.Time, keep time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lost[key] = max(g.lost[key], upTo)
	time.AfterFunc(keep, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.lost, key)
	})
}

func (g *gaps) isLost(key object.Key, at causal.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return at <= g.lost[key]
}

func (s *Service) covers(key object.Key, context causal.Context) bool {
	if len(context) == 0 {
		return true
	}
	own, _ := s.Store.Peek(key)
	return own != nil && own.Context.CoversAll(context)
}

// catchUp makes the store cover a context of a key. It fetches from the node that is likely to have it, and then from
// all acceptors.
func (s *Service) catchUp(likely ring.NodeID, key object.Key, context causal.Context) error {
	if s.covers(key, context) {
		return nil
	}
	failure, acceptors := errLost, s.view.Load().groupOf(key.Slot()).Replicas
	// Each is asked twice, because the first fetch may join one that began before it had the version.
	for _, id := range slices.Concat([]ring.NodeID{likely}, acceptors, acceptors) {
		if id == s.Self {
			continue
		}
		if err := s.fetch(id, key); err != nil {
			failure = errBehind
		}
		if s.covers(key, context) {
			return nil
		}
	}
	return failure
}

// fetch waits for Options.Fetch, which continues if it takes longer than a request.
func (s *Service) fetch(from ring.NodeID, key object.Key) error {
	if !s.responsive(from) {
		return errBehind
	}
	ended := make(chan response, 1)
	end := s.expect(from, nil, time.Now(), func(r response) { ended <- r })
	defer time.AfterFunc(s.timeout(), func() { end(response{status: statusUnknown}) }).Stop()
	s.Fetch(from, key, func(err error) { end(response{status: okIf(err == nil)}) })
	if r := <-ended; r.status != statusOK {
		return errBehind
	}
	return nil
}

// contextsOf returns the context that a change needs, which is empty for a whole object, and the one that it leaves.
func contextsOf(change engine.Proposal) (base, result causal.Context, err error) {
	if !change.IsDelta {
		return nil, object.ContextOf(change.Encoding), nil
	}
	delta, err := object.DecodeDelta(change.Encoding)
	if err != nil {
		return nil, nil, err
	}
	return delta.Base, delta.Context(), nil
}
