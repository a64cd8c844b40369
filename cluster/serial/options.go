package serial

import (
	"context"
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Options are the dependencies of a Service.
type Options struct {
	Self     ring.NodeID
	Settings func() coordinator.Settings
	Peers    Peers
	Store    Store
	Runner   coordinator.Runner
	// Batching lets the messages and commits between Hold and Release share writes.
	Batching interface {
		Hold()
		Release()
	}
	// Fetch merges a peer's copy of a key into the store.
	Fetch func(peer ring.NodeID, key object.Key, done func(error))
	// PublishEvents publishes the keyspace events of committed commands.
	PublishEvents func([]pubsub.Event)
	// ExpireCommand returns the command that removes an expired key, or some of its expired fields.
	ExpireCommand func(object.Key) *coordinator.Command
	// KeepsExpired reports whether expired keys must stay, as while a followed Redis may still extend them.
	KeepsExpired func() bool
	// Journal, if set, receives the changes that this node commits as a leader, and ReplicaJournal those that it
	// applies as an acceptor.
	Journal, ReplicaJournal *journal.Journal
	Logger                  *slog.Logger
}

// Peers is what a Service needs of a peers.Peers.
type Peers interface {
	Context() context.Context
	Sleep(time.Duration) bool
	NeedsBootstrap() bool

	CallBy(id string, kind uint8, view uint64, payload []byte, timeout time.Duration, done func(transport.Reply))
	Agree(peer ring.NodeID, done func(same bool))
	SpeaksOnlyBelow(id string, version uint8) bool
	AllSpeak(version uint8) bool

	// Failure detection, which may be wrong.
	FirstOf(nodes, tried []ring.NodeID, maxSilence time.Duration) ring.NodeID
	IsBootstrapping(ring.NodeID) bool
	Reach(id string) (up bool, silence time.Duration)
	Late(id string) time.Duration
	Probe(id string, kind uint8)
	Suspect(id string, after time.Duration)
}

// Store is what a Service needs of an engine.Store.
type Store interface {
	Node() causal.Node
	Standalone() bool
	ObserveTime(causal.Time) error
	Timestamp() (causal.Time, error)

	Propose(fn engine.Func, inScope func(object.Key) bool) ([]engine.Proposal, error)
	TryPropose(fn engine.Func, inScope func(object.Key) bool) ([]engine.Proposal, error)
	Do(tasks []*engine.Task, done func()) bool
	Peek(object.Key) (*object.Object, error)
	WholeEncoding(object.Key) ([]byte, error)
	Tree(object.Slot) object.MerkleTree

	EachMeta(prefix string, visit func(name string, value []byte) error) error
	WriteMeta(name string, value []byte) error
	Sync() error
}
