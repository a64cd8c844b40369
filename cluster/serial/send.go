package serial

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Errors that say that nothing was done.
var (
	errNoMajority = fmt.Errorf("%w: a serial key needs a majority of its primaries", coordinator.ErrClusterDown)
	errBusy       = fmt.Errorf("%w: a serial key stayed locked, or without a leader", coordinator.ErrClusterDown)
	errOldNodes   = fmt.Errorf("%w: serial keys need all nodes to be upgraded", coordinator.ErrClusterDown)
)

// majorityTicks is for how many hedge delays a request waits for connections to a majority, before it is refused.
const majorityTicks = 10

// delivery sends a request to the slot's primaries in turn, until one gives a final response or the timeout has passed.
// Its methods do not block.
type delivery struct {
	s *Service
	request
	done func(*delivery)

	began    time.Time
	attempts int
	tried    []ring.NodeID

	// The outcome. err is coordinator.ErrNoQuorum if there is no response, but the request may take effect.
	leader   ring.NodeID
	response response
	err      error
}

// deliver starts a delivery. It may call done before it returns.
func (s *Service) deliver(q request, done func(*delivery)) {
	d := &delivery{s: s, request: q, done: done, began: time.Now(), err: errNoMajority}
	if !s.Peers.AllSpeak(transport.VersionSerial) {
		d.fail(errOldNodes)
		return
	}
	d.next()
}

// send is the blocking form of deliver.
func (s *Service) send(q request) (response, ring.NodeID, error) {
	d := await(func(done func(*delivery)) { s.deliver(q, done) })
	return d.response, d.leader, d.err
}

// next makes the next attempt.
func (d *delivery) next() {
	s, waited := d.s, time.Since(d.began)
	if waited >= s.timeout() || s.stopping() {
		d.fail(d.err)
		return
	}
	d.attempts++
	d.leader = s.Peers.FirstOf(s.view.Load().table.Primaries(d.slot), d.tried, silentTicks*s.tick())
	switch found := d.leader != "" && s.responsive(d.leader); {
	case found && d.size() > largeEntry:
		s.resume(func() { s.attempt(d.leader, &d.request, d.answered) })
	case found:
		s.attempt(d.leader, &d.request, d.answered)
	case !d.retry && waited > majorityTicks*s.tick() && s.cutOff(d.slot):
		d.fail(errNoMajority)
	default:
		d.tried = nil
		time.AfterFunc(s.backoff(d.attempts), d.next)
	}
}

func (d *delivery) answered(r response) {
	switch r.status {
	case statusNoMajority:
		d.err = errNoMajority
	case statusClosed:
		if !d.retry {
			d.fail(errSlotClosed)
			return
		}
	case statusNotDone:
		d.err = errBusy
	case statusUnknown:
		d.retry = d.mayTakeEffect()
	default:
		d.succeed(r)
		return
	}
	if d.attempts > 1 || r.status == statusNoMajority { // a deposed leader gets a second chance, to take over again
		d.tried = append(d.tried, d.leader)
	}
	d.next()
}

func (d *delivery) succeed(r response) {
	d.response, d.err = r, nil
	if len(r.payload) > largeEntry {
		d.s.resume(func() { d.done(d) })
	} else {
		d.done(d)
	}
}

// fail ends the delivery on another goroutine. The requests behind it may fail at once too, and would all nest.
func (d *delivery) fail(err error) {
	d.err = err
	if d.retry {
		d.err = coordinator.ErrNoQuorum
	}
	d.s.resume(func() { d.done(d) })
}

// cutOff reports whether this node is connected to no majority of a slot's primaries. Nodes that are only unresponsive
// may be busy, and are worth waiting for.
func (s *Service) cutOff(slot object.Slot) bool {
	primaries, connected := s.view.Load().table.Primaries(slot), 0
	for _, id := range primaries {
		if up, _ := s.Peers.Reach(string(id)); up || id == s.Self {
			connected++
		}
	}
	return 2*connected <= len(primaries)
}

// mayTakeEffect reports whether clients could notice the request if its response is lost.
func (q *request) mayTakeEffect() bool {
	return writes(q.commands) || (q.op == opCommit && len(q.changes) > 0)
}

// attempt sends a request to one node. This node gets an encoding too, so that a leader never uses a client's memory.
func (s *Service) attempt(to ring.NodeID, q *request, done func(response)) {
	payload := appendRequest(make([]byte, 0, requestOverhead+q.size()), q)
	if to != s.Self {
		s.ask(to, kindRequest, payload, done)
	} else if err := s.submit(payload, dueAfter(payload).Add(s.timeout()), done); err != nil {
		done(response{status: statusNotDone})
	}
}

// backoff returns a random pause that grows with the attempts, up to a tick.
func (s *Service) backoff(attempts int) time.Duration {
	return rand.N(s.tick() * time.Duration(min(attempts, 10)) / 10)
}

func (s *Service) newID() (requestID, error) {
	if entered := s.enter(); !entered {
		return requestID{}, coordinator.ErrClosed
	}
	defer s.leave()
	number, err := s.Store.Timestamp()
	if err != nil {
		return requestID{}, coordinator.ErrClosed
	}
	return requestID{s.Store.Node(), number}, nil
}
