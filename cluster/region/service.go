// Package region links clusters, so that each receives the writes of the others asynchronously. See DESIGN.md.
//
// A write enters its coordinator's journal. A node of that region merges the journals (relay.go), the other region's
// gateway reads them over a link (follow.go), and hands the changes to their primaries (apply.go). position.go decides
// what is known to have arrived, and when the stores must be scanned for what the journals missed (catchup.go).
package region

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Settings are a node's directives. They can change while it runs.
type Settings struct {
	// Name is the region's name. Without it the node accepts no links.
	Name string
	// Cluster is the cluster-name.
	Cluster string
	// Secrets authenticate links. A node proves the first, and accepts any.
	Secrets []string
	// Listen is where the node accepts links, and Advertise is the address that other regions dial.
	Listen, Advertise string
	// Backlog limits the journal, in bytes.
	Backlog int64
	// Flush allows FLUSHALL and FLUSHDB.
	Flush bool
}

// Host is what the process provides. With the zero value, a node cannot be linked.
type Host struct {
	Settings func() Settings
	Network  transport.Network
	// RunAs runs RESP commands as a user, and returns their replies.
	RunAs func(ctx context.Context, user string, commands []byte) ([]byte, error)
	// Admit, if set, waits until the keyed commands of another region may run. It replies to those that it refuses, and
	// returns the others.
	Admit func(ctx context.Context, batch []*coordinator.Command) ([]*coordinator.Command, error)
	// Interval is the time between batches on a link; 0 means 50 ms.
	Interval time.Duration
}

// Options are the dependencies of a Service.
type Options struct {
	Host
	Store       *engine.Store
	Peers       *peers.Peers
	Coordinator *coordinator.Coordinator
	Register    *metadata.Register
	Channels    *pubsub.Service
	Events      *pubsub.Announcer
	// Serving returns why this node should get no clients, or nil.
	Serving func() error
	// Hung reports whether this node has disconnected from its peers because its disk hangs. It must not block.
	Hung func() bool
	// Coordinates reports whether this node is the coordinator of a slot.
	Coordinates func(object.Slot) bool
	// Journal has the writes that this node coordinates, and ReplicaJournal those that it accepts from others.
	Journal, ReplicaJournal *journal.Journal
	// Execute runs commands in this region, as Node.Execute does.
	Execute func(batch []*coordinator.Command, done func()) bool
	// WithLocks calls f while it holds the locks of some keys.
	WithLocks func(keys []object.Key, f func()) error
	// Copy fetches an object in pages, from a node that Service.Call reaches. ServeCopy is its other end.
	Copy      func(ctx context.Context, from ring.NodeID, key object.Key) error
	ServeCopy func(from ring.NodeID, request []byte) ([]byte, error)
	// Unapplied reports whether this node may have writes of a key outside its store, such as hints.
	Unapplied func(object.Key) bool
	// OldestMessage bounds the age of an object in a message between this region's nodes.
	OldestMessage func() time.Duration
	// SerialKeys returns the patterns of serial keys, and Swapped whether SWAPDB has renumbered databases.
	SerialKeys func() []string
	Swapped    func() bool
	Logger     *slog.Logger
}

// Service is one node's part in the links between regions. It is safe for concurrent use. A nil Service
// reports that it is not linked.
type Service struct {
	o        Options
	started  time.Time
	nextID   string           // proposed as the region's id; not stored, so that a copy proposes another
	shared   *metadata.Subset // the settings that cross regions
	topology atomic.Pointer[topology]
	changed  signal // of the topology

	pulled     sync.Map // region id → the checksum of its settings when they were last pulled
	dialer     dialer
	listener   listener
	home       homeState
	codec      codec
	checkpoint checkpoint
	progress   progress
	latest     atomic.Uint64 // the greatest time that a node has reported

	subscriptions subscriptions
}

// New returns a service. The store must not have taken a write since it was opened.
func New(o Options) (*Service, error) {
	if o.Settings == nil {
		o.Settings = func() Settings { return Settings{} }
	}
	o.Interval = cmp.Or(o.Interval, 50*time.Millisecond)
	s := &Service{o: o, started: time.Now(), nextID: rand.Text(), shared: o.Register.Subset(sharedPrefixes...)}
	s.topology.Store(&topology{})
	s.subscriptions.homes, s.subscriptions.streams = map[topic]string{}, map[string]*topicStream{}
	if err := s.checkpoint.load(o.Store); err != nil {
		return nil, err
	}
	o.Store.SetShared(s.IsShared)
	s.progress.restore(s.checkpoint.positions())
	o.Register.Subscribe(SettingsPrefix, func([]metadata.Change) { s.install() })
	return s, nil
}

// install applies the topology that the register holds. Calls are serialized.
func (s *Service) install() {
	t := parseTopology(s.o.Register.List(SettingsPrefix))
	before := s.topology.Swap(t)
	defer s.changed.notify()
	s.o.Register.KeepTombstones(t.linked())
	s.selectReplicaJournal(t.archived)
	if !t.linked() && !t.archived {
		s.o.Journal.Select(nil)
		s.o.Peers.SetJournaled(false)
		return
	}
	restart := !s.o.Journal.On() || (t.archived && !before.archived)
	s.o.Journal.Select(func(key object.Key) bool { return t.archived || t.isShared(key) })
	if restart {
		s.o.Peers.SetJournaled(true)
		s.o.Journal.Restart(s.now())
	}
}

// now reads the store's clock. It returns 0 if the store has failed, which ends the node.
func (s *Service) now() causal.Time {
	t, _ := s.o.Store.Timestamp()
	return t
}

// regionTime is now for a time that is compared with watermarks, which do not follow a node whose clock is ahead.
func (s *Service) regionTime() causal.Time {
	if s.o.Store.ClockAhead() {
		return cmp.Or(s.poll(question{Op: opClock}).clock(), s.now())
	}
	return s.now()
}

// retryPause is the pause after a failure, and between checks of who the gateway is.
const retryPause = 500 * time.Millisecond

// Run does the background work until the node stops.
func (s *Service) Run() {
	s.o.Peers.Go(s.placeTopics)
	s.o.Peers.Go(func() { s.whileJournaled(s.seal) }) // so that the journal stays bounded while nobody reads it
	s.whileJournaled(func() {
		if !s.Linked() || !s.isGateway() {
			return
		}
		if err := s.runGateway(); err != nil && !errors.Is(err, context.Canceled) {
			s.o.Logger.Debug("the gateway has stopped", "reason", err)
		}
	})
}

// whileJournaled calls f repeatedly while the journal is on, until the node stops.
func (s *Service) whileJournaled(f func()) {
	for s.changed.await(s.o.Peers.Context(), s.o.Journal.On) == nil {
		f()
		if !s.o.Peers.Sleep(retryPause) {
			return
		}
	}
}

// seal seals the journal up to now, unless a write takes long.
func (s *Service) seal() {
	s.sealReplicaJournal()
	upTo := s.now()
	if s.awaitWrites(s.timeout() / 4) {
		s.o.Journal.Seal(upTo, s.o.Settings().Backlog)
	} else {
		s.o.Coordinator.InFlight.AfterCurrent(func() { go s.o.Journal.Seal(upTo, s.o.Settings().Backlog) })
	}
}

// awaitWrites waits for the writes that have begun here, and reports whether they ended in time.
func (s *Service) awaitWrites(limit time.Duration) bool {
	ended := make(chan struct{})
	s.o.Coordinator.InFlight.AfterCurrent(func() { close(ended) })
	select {
	case <-ended:
		return true
	case <-time.After(limit):
		return false
	}
}

func (s *Service) timeout() time.Duration { return s.o.Peers.Settings().Timeout }

// Linked reports whether this cluster is one of several regions.
func (s *Service) Linked() bool { return s != nil && s.topology.Load().linked() }
