package replication

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/following"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// What nodes have in common about it, in the register.
const (
	prefix       = following.Prefix
	targetName   = prefix + "target"
	writtenName  = prefix + "written"
	progressName = prefix + "at/"
)

// Cluster is what the service asks about nodes.
type Cluster interface {
	ID() string
	// Steward is the node that does what one node does for all. It is empty where this node reaches fewer than most members.
	Steward() string
	// Replays reports whether all connected nodes can apply commands without expiry.
	Replays() bool
}

// FollowerOptions are what a Service needs.
type FollowerOptions struct {
	Handler  *pipeline.Handler
	Register *metadata.Register
	Cluster  Cluster
	// TLS is the node's own configuration for connecting to a host, for Target.NodeTLS.
	TLS func(host string) (*tls.Config, error)
	// Dir is where what was received waits for its turn; empty: where temporary files are. Room says that the disk has some.
	Dir    string
	Room   func() bool
	Logger *slog.Logger
}

// Follower is the following as one node sees it. Its methods may be called from any goroutine.
type Follower struct {
	o    FollowerOptions
	wake chan struct{}
	// noting is held from taking the handler's flag of writes until the register has it.
	noting sync.Mutex

	mu      sync.Mutex // guards the rest
	id      string     // of the Target that is followed here; empty: none is
	stop    func()
	running sync.WaitGroup
}

// NewFollower returns a Service that does nothing before Run.
func NewFollower(o FollowerOptions) *Follower {
	s := &Follower{o: o, wake: make(chan struct{}, 1)}
	known := s.targetID()
	o.Register.Subscribe(targetName, func(changes []metadata.Change) {
		var t Target
		if json.Unmarshal(changes[len(changes)-1].Value, &t) == nil && t.ID != known {
			known = t.ID
			o.Handler.Wrote() // earlier writes do not count for a new following
		}
		select {
		case s.wake <- struct{}{}:
		default:
		}
	})
	return s
}

// Active reports whether the cluster follows a Redis. Removing expired keys is left to that Redis meanwhile.
func Active(r *metadata.Register) bool {
	_, ok := r.Get(targetName)
	return ok
}

// State is what is followed, nil for nothing, and how far each of its masters is.
func (s *Follower) State() (*following.Target, []following.Progress) {
	t := s.target()
	if t == nil {
		return nil, nil
	}
	var all []following.Progress
	for _, setting := range s.o.Register.List(progressName) {
		var p following.Progress
		if json.Unmarshal(setting.Value, &p) == nil {
			all = append(all, attempted(p, t))
		}
	}
	return t, all
}

// attempted is a progress as it is once the target's latest attempt has begun.
func attempted(p Progress, t *Target) Progress {
	if p.Attempt == t.Attempt {
		return p
	}
	p.Attempt, p.Phase, p.Error = t.Attempt, following.Connecting, ""
	if p.Slots == nil {
		p.Address, p.Peers = t.Address(), nil
	}
	return p
}

func (s *Follower) targetID() string {
	if t := s.target(); t != nil {
		return t.ID
	}
	return ""
}

func (s *Follower) target() *following.Target {
	text, ok := s.o.Register.Get(targetName)
	t := &following.Target{}
	if !ok || json.Unmarshal(text, t) != nil {
		return nil
	}
	return t
}

const (
	tendEvery = 200 * time.Millisecond
	// goneAfter is for how long a node that follows may say nothing until another goes on.
	goneAfter = 5 * time.Second
)

// Run does this node's part until the context ends.
func (s *Follower) Run(ctx context.Context) {
	every := time.NewTicker(tendEvery)
	defer every.Stop()
	for {
		s.tend(ctx)
		select {
		case <-ctx.Done():
			s.halt()
			return
		case <-every.C:
		case <-s.wake:
		}
	}
}

// tend begins or ends the work of this node as it is due.
func (s *Follower) tend(ctx context.Context) {
	t, all := s.State()
	if t != nil {
		s.noteWrites()
	}
	s.mu.Lock()
	id := s.id
	s.mu.Unlock()
	mine := t != nil && s.leads(all)
	if id != "" && t == nil {
		s.halt()
		if err := s.clearMarks(ctx); err != nil {
			s.o.Logger.Warn("marks of a Redis that was followed are left", "error", err)
		}
	} else if id != "" && (!mine || t.ID != id) {
		s.halt()
		id = ""
	}
	if mine && id == "" {
		s.start(ctx, t, all)
	}
}

// leads reports whether the work is this node's: it has it, or the node that has it is gone and this one is the steward.
func (s *Follower) leads(all []Progress) bool {
	now, self := time.Now(), s.o.Cluster.ID()
	for _, p := range all {
		if p.Beat == 0 || now.Sub(time.UnixMilli(p.Beat)) > goneAfter {
			continue
		}
		return p.Node == self && s.o.Cluster.Steward() != ""
	}
	return s.o.Cluster.Steward() == self
}

// start follows each master, from where the last node was.
func (s *Follower) start(ctx context.Context, t *Target, all []Progress) {
	inner, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id, s.stop = t.ID, cancel
	s.running.Go(func() { supervise(inner, s, t, all) })
}

// halt ends the work of this node, and waits for it.
func (s *Follower) halt() {
	s.mu.Lock()
	stop := s.stop
	s.id, s.stop = "", nil
	s.mu.Unlock()
	if stop != nil {
		stop()
	}
	s.running.Wait()
}

// keep tells all nodes how far a follower is, while it is wanted.
func (s *Follower) keep(f *sourceFollower) error {
	f.keeping.Lock()
	defer f.keeping.Unlock()
	f.mu.Lock()
	if f.at.Beat = time.Now().UnixMilli(); f.over {
		f.at.Beat = 0 // another may go on at once
	}
	text := encode(&f.at)
	f.mu.Unlock()
	if s.targetID() != f.target().ID {
		return errNotWanted
	}
	return s.o.Register.Set(progressName+f.slots.name(), text)
}

var errNotWanted = errors.New("the Redis is not followed any more")

// noteWrites tells all nodes when clients of this one have written.
func (s *Follower) noteWrites() {
	s.noting.Lock()
	defer s.noting.Unlock()
	if _, known := s.o.Register.Get(writtenName); s.o.Handler.Wrote() && !known {
		if err := s.o.Register.Set(writtenName, []byte{1}); err != nil {
			s.o.Logger.Warn("that clients write was not noted", "error", err)
		}
	}
}

var errWritten = errors.New("clients have written to this cluster, and a new snapshot would undo that: " +
	"end it with kindred follow --stop --force, or begin anew with --replace")

// mayReplace reports why a new snapshot must not be taken.
func (s *Follower) mayReplace() error {
	s.noteWrites()
	if _, written := s.o.Register.Get(writtenName); written {
		return errWritten
	}
	return nil
}
