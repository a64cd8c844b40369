package antientropy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Peers carries requests to other nodes.
type Peers interface {
	// Up reports whether there is a connection to the node.
	Up(id string) bool
	// Call sends a request and calls done once, from any goroutine, with the reply or why there is none.
	Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
}

// The status of a reply.
const (
	// StatusOK says that the payload is an answer.
	StatusOK uint8 = iota
	// StatusRefused says that the payload is why there is none.
	StatusRefused
)

// Settings are what a node can change while it runs.
type Settings struct {
	// Rate is how many bytes a second this node spends on what it began: questions, answers, objects, and the rows it
	// verifies. 0 pauses all of it. What peers began is answered at their rate.
	Rate int64
	// Timeout is how long a message with objects may be under way. Older ones are refused.
	Timeout time.Duration
	// Oldest is how old the objects in any message can be when they are merged: Timeout, and how long a command may hold
	// an answer before it uses it.
	Oldest time.Duration
}

// Copies is the way of large objects from store to store.
type Copies interface {
	// Fetch has this store cover what a peer holds of a key. pay is told of bytes that came, and may wait.
	Fetch(ctx context.Context, peer ring.NodeID, key object.Key, pay func(context.Context, int) error) error
	// Push has a peer cover what this store holds of a key. sent is false when it did already.
	Push(ctx context.Context, peer ring.NodeID, key object.Key) (sent bool, err error)
}

// Options are the parts a Repairer works with.
type Options struct {
	Self     ring.NodeID
	Store    *engine.Store
	Peers    Peers
	Ring     func() *ring.Table
	Settings func() Settings
	// CatchUp makes this node's and a peer's object of a key equal, where it is a large collection. done is called once, from any
	// goroutine. nil: it is fetched and sent whole.
	CatchUp func(peer ring.NodeID, key object.Key, done func(error))
	// Copies brings objects to and from peers that are too large for a message. nil: they stay as they are.
	Copies Copies
	// Hints reports whether this node keeps hints for a slot, or any copy that it has yet to hand over. nil: it never does.
	Hints func(object.Slot) bool
	// Doubts reports whether what this node holds of a key is not to be given to others yet. nil: it never is.
	Doubts func(object.Key) bool
	// ReapPause is the mean pause between two ways through the tombstones; 0: 5 s.
	ReapPause time.Duration
	// Now is the wall clock: by it tombstones are young or old.
	Now func() time.Time
	// Jitter returns a number in [0,1). nil: math/rand.
	Jitter func() float64
	Logger *slog.Logger
	// Without leaves rules of reaping out. It is for tests that show what each is for.
	Without Rule
}

func (o *Options) complete() error {
	if o.Hints == nil {
		o.Hints = func(object.Slot) bool { return false }
	}
	if o.Doubts == nil {
		o.Doubts = func(object.Key) bool { return false }
	}
	if o.ReapPause == 0 {
		o.ReapPause = reapPause
	}
	if o.Jitter == nil {
		o.Jitter = rand.Float64
	}
	if o.Store == nil || o.Peers == nil || o.Ring == nil || o.Settings == nil || o.Now == nil || o.Logger == nil {
		return fmt.Errorf("antientropy options: %w", errors.New("a part is missing"))
	}
	return nil
}

// Pauses.
const (
	// roundPause is the mean pause between two exchanges of the trickle. An exchange of equal replicas costs 3 KB and a
	// hash of every slot's tree at both ends.
	roundPause = 2 * time.Second
	// touchPause is how long touched slots are left alone, so that what is on its way arrives and one exchange serves
	// many faults.
	touchPause = 300 * time.Millisecond
	// hintPause is for how long at most exchanges with a peer wait while this node has hints for it. They are looked at again each
	// lookPause.
	hintPause, lookPause = 30 * time.Second, 500 * time.Millisecond
	// recheckPause is how long a key that was found to differ is left alone before it is looked at again. Replication
	// takes a few milliseconds; a write that takes longer is repaired needlessly, which does no harm.
	recheckPause = 100 * time.Millisecond
	// skipPause is how long buckets that were left alone stay so, at least; patience is for how long a peer's may be left
	// alone by all exchanges.
	skipPause, patience = time.Second, 30 * time.Second
	// worthwhile is how many keys an exchange may have compared for each that it joined, and still count as fruitful. Under load some
	// writes take longer than recheckPause; looking for more of them among very many keys costs more than the few are worth.
	worthwhile = 1000
	// retryMin and retryMax bound the pause after an exchange that failed; it doubles in between.
	retryMin, retryMax = time.Second, time.Minute
	// compareTimeout is how many times Timeout a peer may take to answer a question that carries no objects.
	compareTimeout = 5
)
