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
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// Names of the cluster-wide settings.
const (
	prefix       = command.FollowPrefix
	targetName   = prefix + "target"
	writtenName  = prefix + "written"
	evictedName  = prefix + "evicted"
	progressName = prefix + "at/"
)

// Cluster is the Follower's view of the nodes.
type Cluster interface {
	ID() string
	// Claimant returns the node that runs cluster-wide tasks, or "" if this node cannot reach a majority.
	Claimant() string
	// RefreshRegister pulls the cluster-wide settings, and reports whether a majority has answered.
	RefreshRegister() bool
	// Replays reports whether all connected nodes can apply commands without expiry.
	Replays() bool
}

// FollowerOptions configure a Follower.
type FollowerOptions struct {
	Handler  *pipeline.Handler
	Register *metadata.Register
	Cluster  Cluster
	// TLS is the node's own configuration for connecting to a host, for Target.NodeTLS.
	TLS func(host string) (*tls.Config, error)
	// Evicted returns how many keys this node has evicted since it started.
	Evicted func() uint64
	// Dir holds spool files; empty means the temporary directory. DiskSpare returns the bytes that may be added.
	Dir       string
	DiskSpare func() int64
	Logger    *slog.Logger
}

// Follower is one node's part in following a Redis. It is safe for concurrent use.
type Follower struct {
	o      FollowerOptions
	wake   chan struct{}
	lease  lease
	others heartbeats // used only by Run
	// noting is held from clearing the handler's write flag until it is stored in the register, and guards evicted.
	noting  sync.Mutex
	evicted uint64 // the node's evictions that are accounted for
	// flushing is held while the first snapshot of a Redis Cluster since start removes functions, and guards flushed.
	flushing sync.Mutex
	flushed  bool

	mu      sync.Mutex // guards the fields below
	id      string     // of the Target that this node follows, or empty
	stop    func()
	running sync.WaitGroup
}

// NewFollower returns a Follower that is idle until Run.
func NewFollower(o FollowerOptions) *Follower {
	s := &Follower{o: o, wake: make(chan struct{}, 1)}
	known := s.targetID()
	o.Register.Subscribe(targetName, func(changes []metadata.Change) {
		var t Target
		if json.Unmarshal(changes[len(changes)-1].Value, &t) == nil && t.ID != known {
			known = t.ID
			o.Handler.Wrote() // clears the flag: earlier writes do not count for a new target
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

// State returns the target, or nil, and the progress of each of its masters. Eviction counts as one skipped change
// of the first, and so does a client's flush.
func (s *Follower) State() (*command.FollowTarget, []command.FollowProgress) {
	t, all := s.saved()
	for _, loss := range [...]struct{ setting, reason string }{
		{evictedName, "keys were evicted (raise maxmemory, and start again with --replace)"},
		{command.FollowFlushed, "a client has flushed the copy (start again with --replace)"},
	} {
		if _, happened := s.o.Register.Get(loss.setting); happened && len(all) > 0 {
			all[0].Refused, all[0].Reasons = all[0].Refused+1, append(all[0].Reasons, loss.reason)
		}
	}
	return t, all
}

// saved returns the target, or nil, and the progress from which a node resumes. It omits that of an earlier target,
// whose last heartbeat may be stored after the change. The supervisor finds the masters that are missing as a result.
func (s *Follower) saved() (*command.FollowTarget, []command.FollowProgress) {
	t := s.target()
	if t == nil {
		return nil, nil
	}
	var all []command.FollowProgress
	for _, setting := range s.o.Register.List(progressName) {
		var p command.FollowProgress
		if json.Unmarshal(setting.Value, &p) == nil && (p.Target == t.ID || p.Target == "") {
			all = append(all, attempted(p, t))
		}
	}
	return t, all
}

// attempted returns a progress, reset for the target's latest attempt if it belongs to an earlier one.
func attempted(p Progress, t *Target) Progress {
	if p.Attempt == t.Attempt {
		return p
	}
	p.Attempt, p.Phase, p.Error = t.Attempt, command.FollowConnecting, ""
	if moves(&p, t) {
		p.Address, p.Peers = t.Address(), nil
	}
	return p
}

// moves reports whether the target's latest attempt takes the follower of a standalone Redis to another server.
func moves(p *Progress, t *Target) bool {
	return p.Slots == nil && p.Address != t.Address() && !t.Superseded
}

func (s *Follower) targetID() string {
	if t := s.target(); t != nil {
		return t.ID
	}
	return ""
}

func (s *Follower) target() *command.FollowTarget {
	text, ok := s.o.Register.Get(targetName)
	if !ok {
		return nil
	}
	return decodeTarget(text)
}

const reconcileEvery = 200 * time.Millisecond

// Run does this node's part until the context ends.
func (s *Follower) Run(ctx context.Context) {
	every := time.NewTicker(reconcileEvery)
	defer every.Stop()
	for {
		s.reconcile(ctx)
		select {
		case <-ctx.Done():
			s.halt()
			return
		case <-every.C:
		case <-s.wake:
		}
	}
}

// reconcile starts or stops this node's work to match the cluster-wide settings.
func (s *Follower) reconcile(ctx context.Context) {
	s.noteEvictions()
	t := s.target()
	if t != nil {
		s.noteWrites()
	}
	s.mu.Lock()
	id := s.id
	s.mu.Unlock()
	if id != "" && t == nil {
		s.halt()
		if err := s.clearCheckpoints(ctx); err != nil {
			s.o.Logger.Warn("failed to remove the checkpoints of a followed Redis", "error", err)
		}
	} else if id != "" && (t.ID != id || !s.holdLease(id, true)) {
		s.halt()
		id = ""
	}
	if t != nil && id == "" && s.holdLease(t.ID, false) {
		s.start(ctx, t)
	}
}

// start follows each master, from where the last node was.
func (s *Follower) start(ctx context.Context, t *Target) {
	_, all := s.saved()
	s.flushed = false // no follower is running
	inner, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id, s.stop = t.ID, cancel
	s.running.Go(func() { supervise(inner, s, t, all) })
}

// halt stops this node's work and waits for it.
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

// saveProgress shares a follower's progress with all nodes, unless the target has changed. It is the heartbeat.
func (s *Follower) saveProgress(f *sourceFollower) error {
	f.saving.Lock()
	defer f.saving.Unlock()
	began := time.Now()
	f.mu.Lock()
	f.at.Beat = began.UnixMilli()
	if f.over {
		f.at.Beat = 0 // another node may take over at once
	}
	text := encode(&f.at)
	f.mu.Unlock()
	if s.targetID() != f.target().ID {
		return errNotWanted
	}
	if !s.lease.valid() {
		return errNoLease
	}
	err := s.o.Register.Set(progressName+f.slots.name(), text)
	if err == nil && s.o.Cluster.Claimant() != "" {
		s.lease.renew(began)
	}
	return err
}

var errNotWanted = errors.New("the Redis is not followed any more")

// noteWrites records cluster-wide that clients of this node have written.
func (s *Follower) noteWrites() {
	s.noting.Lock()
	defer s.noting.Unlock()
	if _, known := s.o.Register.Get(writtenName); s.o.Handler.Wrote() && !known {
		if err := s.o.Register.Set(writtenName, []byte{1}); err != nil {
			s.o.Logger.Warn("failed to record client writes", "error", err)
		}
	}
}

// noteEvictions records cluster-wide that this node has evicted keys while following, which a Redis replica never does.
func (s *Follower) noteEvictions() {
	s.noting.Lock()
	defer s.noting.Unlock()
	evicted := s.o.Evicted()
	if _, known := s.o.Register.Get(evictedName); evicted > s.evicted && !known && Active(s.o.Register) {
		if err := s.o.Register.Set(evictedName, []byte{1}); err != nil {
			s.o.Logger.Warn("failed to record evictions", "error", err)
			return
		}
	}
	s.evicted = evicted
}

var errWritten = errors.New("clients have written to this cluster, and a new snapshot would undo that: " +
	"end it with kindred follow --stop --force, or start again with --replace")

// mayReplace returns an error if a new snapshot must not be loaded.
func (s *Follower) mayReplace() error {
	s.noteWrites()
	if _, written := s.o.Register.Get(writtenName); written {
		return errWritten
	}
	return nil
}
