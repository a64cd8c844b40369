package feed

import (
	"bytes"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// KindCommands asks a node for the commands that it has run. It is part of the peer protocol.
const KindCommands uint8 = 84

// MonitorHandles reports whether requests of a kind are for Serve.
func MonitorHandles(kind uint8) bool { return kind == KindCommands }

const (
	// monitorPoll is how long a follower waits for an answer when no commands are run.
	monitorPoll = 500 * time.Millisecond
	// monitorLease is for how long commands are kept for a follower after its latest question.
	monitorLease = 4 * monitorPoll
	// mostKept bounds the bytes of lines that are kept for a follower. It misses what comes beyond them.
	mostKept = 16 << 20
	// maxMonitorBytes is about how long an answer is at most.
	maxMonitorBytes = 1 << 20
)

// MonitorOptions are the parts of a service.
type MonitorOptions struct {
	// Show gives lines to the clients of this node. here says that they are of its own commands. It must not wait, and nobody may change the lines.
	Show func(lines []byte, here bool)
	// Call sends a request to another node, as transport.Call does.
	Call func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
	// Now is for durations. nil: time.Now.
	Now    func() time.Time
	Logger *slog.Logger
}

// Monitor is the telling of one node, both sides of it. Its methods may be called from any goroutine.
type Monitor struct {
	o      MonitorOptions
	wanted atomic.Bool // clients of this node or of others want to know; written with mu held

	mu        sync.Mutex // guards what follows. It is not held across calls of others.
	shows     bool       // clients of this node do
	followers map[ring.NodeID]*follower
	peers     Peers[struct{}]
}

// follower is another node that asks for commands.
type follower struct {
	lines  []byte // that it has not been told of
	lost   int    // lines that it has missed
	until  time.Time
	answer func([]byte) // to the question that waits; nil when there is none
	asked  time.Time    // when that came
}

// NewMonitor returns a service of its parts.
func NewMonitor(o MonitorOptions) *Monitor {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Monitor{o: o, followers: map[ring.NodeID]*follower{}}
}

// Wanted reports whether anybody wants to know what is run.
func (s *Monitor) Wanted() bool { return s.wanted.Load() }

// decide sets wanted. mu is held.
func (s *Monitor) decide() { s.wanted.Store(s.shows || len(s.followers) > 0) }

// Tell tells of a command of this node: a whole line, which nobody changes from here on.
func (s *Monitor) Tell(line []byte) {
	s.mu.Lock()
	shows := s.shows
	var answers []func()
	for _, f := range s.followers {
		if len(f.lines)+len(line) > mostKept {
			f.lost++
			continue
		}
		f.lines = append(f.lines, line...)
		if f.answer != nil {
			answers = append(answers, f.take())
		}
	}
	s.mu.Unlock()
	if shows {
		s.o.Show(line, true)
	}
	monitorCall(answers)
}

// take answers the question that waits with what there is.
func (f *follower) take() func() {
	answer, lines := f.answer, f.lines
	f.answer, f.lines = nil, nil
	if len(lines) > maxMonitorBytes {
		end := bytes.LastIndex(lines[:maxMonitorBytes], lineEnd) // no line has another
		if end < 0 {
			end = maxMonitorBytes + bytes.Index(lines[maxMonitorBytes-1:], lineEnd) - 1
		}
		end += len(lineEnd)
		lines, f.lines = lines[:end:end], lines[end:]
	}
	return func() { answer(lines) }
}

var lineEnd = []byte("\r\n")

const (
	monitorOK uint8 = iota
	monitorRefused
)

// A question is one byte: whether it is the first.
const (
	goesOn byte = iota
	begins
)

// Serve answers a question of another node. It does not wait.
func (s *Monitor) Serve(from ring.NodeID, r *transport.Request) {
	if len(r.Payload) != 1 || r.Payload[0] > begins {
		s.o.Logger.Warn("a peer's request was refused", "peer", string(from), "kind", r.Kind)
		r.Respond(monitorRefused)
		return
	}
	s.serve(from, r.Payload[0] == begins, func(lines []byte) { r.Respond(monitorOK, lines) })
}

// serve calls answer once, perhaps later. The first question is answered at once: from then on the follower is told.
func (s *Monitor) serve(from ring.NodeID, first bool, answer func([]byte)) {
	now := s.o.Now()
	s.mu.Lock()
	f := s.followers[from]
	var answers []func()
	if f != nil && f.answer != nil { // nobody waits for it any more
		before := f.answer
		answers = append(answers, func() { before(nil) })
	}
	if first || f == nil {
		if len(s.followers) == 0 {
			s.wake()
		}
		f = &follower{}
		s.followers[from] = f
		s.decide()
	}
	lost := f.lost
	f.until, f.answer, f.asked, f.lost = now.Add(monitorLease), answer, now, 0
	if first || len(f.lines) > 0 {
		answers = append(answers, f.take())
	}
	s.mu.Unlock()
	if lost > 0 {
		s.o.Logger.Warn("a node that monitors was too slow for some commands", "peer", string(from), "commands", lost)
	}
	monitorCall(answers)
}

// wake answers questions that have waited long enough, and forgets followers that ask no more, while there are some.
func (s *Monitor) wake() {
	time.AfterFunc(monitorPoll/4, func() {
		now := s.o.Now()
		var answers []func()
		s.mu.Lock()
		for id, f := range s.followers {
			if f.answer != nil && now.Sub(f.asked) >= monitorPoll {
				answers = append(answers, f.take())
			}
			if !now.Before(f.until) {
				delete(s.followers, id)
			}
		}
		if s.decide(); len(s.followers) > 0 {
			s.wake()
		}
		s.mu.Unlock()
		monitorCall(answers)
	})
}

func monitorCall(all []func()) {
	for _, f := range all {
		f()
	}
}
