package serial

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A request takes effect once, as in RIFL (Lee et al., 2015): its result is committed with its changes, and stays in
// the register until no other attempt can arrive or its origin's floor has passed it.

// result is what a request has returned.
type result struct {
	id       requestID
	outcomes []byte    // for each command in order, its slot and its outcome
	since    time.Time // when the leader learned of it
}

const (
	// shortResult is the size up to which results may stay until the next request.
	shortResult = 1 << 10
	// longResult bounds the replies that a result keeps for each client, apart from those up to shortReply.
	longResult, shortReply = 64 << 10, 128
)

var replyNotKept = &coordinator.Command{Err: coordinator.ErrIndeterminate}

// record adds the result of some of a request's commands.
func (e *entry) record(q *request, commands []*coordinator.Command) {
	b := make([]byte, 0, usualOutcome*len(commands))
	for _, c := range commands {
		b = appendSlot(b, c.Slot)
		if len(c.Reply) > shortReply && len(b)+len(c.Reply) > longResult*(1+q.joined) {
			c = replyNotKept
		}
		b = coordinator.AppendOutcome(b, c)
	}
	e.results = append(e.results, result{id: q.id, outcomes: b})
}

// all yields each command's slot and encoded outcome.
func (r result) all(yield func(object.Slot, []byte) bool) {
	for in := wire.NewReader(r.outcomes); in.Len() > 0; {
		slot := readSlot(&in)
		rest := in.Peek()
		coordinator.ReadOutcome(&in, &coordinator.Command{})
		if in.Failed() || !yield(slot, rest[:len(rest)-in.Len()]) {
			return
		}
	}
}

func (r result) only(has func(object.Slot) bool) result {
	part := result{id: r.id}
	for slot, outcome := range r.all {
		if has(slot) {
			part.outcomes = append(appendSlot(part.outcomes, slot), outcome...)
		}
	}
	return part
}

// voidResults makes the outcomes of a slot's commands unknown.
func (e *entry) voidResults(void object.Slot) {
	for i, r := range e.results {
		var b []byte
		for slot, outcome := range r.all {
			if slot == void && !mutant.Breaks("acknowledges-abandoned") {
				outcome = coordinator.AppendOutcome(nil, replyNotKept)
			}
			b = append(appendSlot(b, slot), outcome...)
		}
		e.results[i].outcomes = b
	}
}

func (e *entry) hasResult(id requestID) bool {
	for i := range e.results {
		if e.results[i].id == id {
			return !mutant.Breaks("retry-ignores-result")
		}
	}
	return false
}

// recall gives commands their recorded outcomes, and returns those that have none. After a ring change, a request may
// have taken effect in only some of its slots.
func (e *entry) recall(id requestID, commands []*coordinator.Command) (rest []*coordinator.Command) {
	if !e.hasResult(id) {
		return commands
	}
	known := map[object.Slot][][]byte{}
	for _, r := range e.results {
		if r.id == id {
			for slot, outcome := range r.all {
				known[slot] = append(known[slot], outcome)
			}
		}
	}
	for _, c := range commands {
		if list := known[c.Slot]; len(list) == 0 {
			rest = append(rest, c)
		} else {
			in := wire.NewReader(list[0])
			coordinator.ReadOutcome(&in, c)
			known[c.Slot] = list[1:]
		}
	}
	return rest
}

func (e *entry) resultBytes() (n int) {
	for i := range e.results {
		n += len(e.results[i].outcomes)
	}
	return n
}

// belowFloor reports whether a request's result may have been dropped.
func (e *entry) belowFloor(id requestID) bool {
	return slices.ContainsFunc(e.floors, func(f requestID) bool { return f.store == id.store && id.number < f.number })
}

func (e *entry) raiseFloor(to requestID) {
	if i := slices.IndexFunc(e.floors, func(f requestID) bool { return f.store == to.store }); i >= 0 {
		e.floors[i].number = max(e.floors[i].number, to.number)
	} else {
		e.floors = append(e.floors, to)
	}
}

// trim drops the results that are finished, below their floors or beyond an age, and the floors of unknown stores.
func (e *entry) trim(v *view, finished map[requestID]bool, age time.Duration) {
	now := time.Now()
	for i := range e.results {
		if r := &e.results[i]; r.since.IsZero() {
			r.since = now
		} else if now.Sub(r.since) > age {
			e.raiseFloor(requestID{r.id.store, r.id.number + 1})
		}
	}
	e.results = slices.DeleteFunc(e.results, func(r result) bool { return e.belowFloor(r.id) || finished[r.id] })
	e.floors = slices.DeleteFunc(e.floors, func(f requestID) bool { return v.nodes[f.store] == "" })
}

// openRequests is the numbers of an origin's requests that it may yet repeat.
type openRequests struct {
	mu      sync.Mutex    // guards numbers
	numbers []causal.Time // sorted
}

// open gives a request an id, and the floor at that moment.
func (s *Service) open(q *request) (err error) {
	all := &s.requests
	all.mu.Lock()
	defer all.mu.Unlock()
	if q.id, err = s.newID(); err == nil {
		all.numbers = append(all.numbers, q.id.number)
		q.floor = all.numbers[0]
	}
	return err
}

func (all *openRequests) close(id requestID) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if i, found := slices.BinarySearch(all.numbers, id.number); found {
		all.numbers = slices.Delete(all.numbers, i, i+1)
	}
}

func (s *Service) newID() (requestID, error) {
	if entered := s.enter(); !entered {
		return requestID{}, coordinator.ErrClosed
	}
	defer s.leave()
	number, err := s.Store.UniqueTime()
	if err != nil {
		return requestID{}, coordinator.ErrClosed
	}
	return requestID{s.Store.Node(), number}, nil
}
