package antientropy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Objects that are too large for one message are transferred in pages of cells. The receiver pulls each page when it is
// ready for it, so neither side holds the whole object in memory. The sender keeps a snapshot open
// (transfer_served.go), so the pages are consistent. To push an object, a node asks the peer to fetch it.
const (
	// maxConcurrentFetches limits concurrent fetches that are not throttled. Further ones wait.
	maxConcurrentFetches = 2
	// pageTries is the number of attempts per request, pagePause apart. A lost connection is usually restored quickly.
	pageTries = 5
	pagePause = time.Second
	// pageTimeout is how long a page may take.
	pageTimeout = 30 * time.Second
	// takeWait is how long a copyTake request waits for the fetch to finish. The peer then repeats the request.
	takeWait = time.Second
)

// errRefused means that the peer rejected a request, for example because it restarted or its snapshot expired.
var errRefused = errors.New("the peer refuses")

// TransferPeers carries requests to other nodes.
type TransferPeers interface {
	// Call sends a request and calls done once, from any goroutine, with the reply or an error.
	Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
}

// TransferOptions are the dependencies of Transfers.
type TransferOptions struct {
	Store *engine.Store
	Peers TransferPeers
	// Kind is the message kind of the requests.
	Kind uint8
	// Owns reports whether this node should hold a slot.
	Owns func(object.Slot) bool
	// PullChanges, if set, is as in LargeObject.
	PullChanges func(peer ring.NodeID, key object.Key, done func(error))
	// Go starts a background goroutine.
	Go     func(func())
	Logger *slog.Logger
}

// Transfers fetches large objects from peers and serves them to peers. It is safe for concurrent use.
type Transfers struct {
	TransferOptions
	// Fetched counts the fetched objects.
	Fetched atomic.Uint64

	ctx      context.Context
	fetchSem chan struct{} // semaphore for concurrent fetches

	mu        sync.Mutex                 // guards the fields below
	fetching  map[object.Key]*largeFetch // at most one per key
	requested map[object.Key]*largeFetch // fetches requested by peers
	served    map[uint64]*servedObject   // by id
	shortages map[object.Key]shortage
}

// largeFetch is an object that is being fetched.
type largeFetch struct {
	done chan struct{} // closed at the end
	err  error         // why it failed, before done is closed
	// unthrottle lets it continue at full speed.
	unthrottle context.CancelFunc
}

// NewTransfers returns a Transfers whose background work stops when ctx ends.
func NewTransfers(ctx context.Context, o TransferOptions) *Transfers {
	return &Transfers{
		TransferOptions: o, ctx: ctx, fetchSem: make(chan struct{}, maxConcurrentFetches),
		fetching: map[object.Key]*largeFetch{}, requested: map[object.Key]*largeFetch{},
		served: map[uint64]*servedObject{}, shortages: map[object.Key]shortage{},
	}
}

// Fetching reports whether an object of a slot is being fetched. The object is as old as the start of the fetch, so the
// slot's tombstones must not be reaped meanwhile.
func (c *Transfers) Fetching(slot object.Slot) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.fetching {
		if key.Slot() == slot {
			return true
		}
	}
	return false
}

// Fetch makes this store cover the peer's current version of a key. charge, if not nil, is called with the size of
// each page, and blocks while repair or handoff is paused. So a throttled fetch takes no permit, and its throttling
// ends when another fetch waits for the key.
func (c *Transfers) Fetch(
	ctx context.Context, peer ring.NodeID, key object.Key, charge func(context.Context, int) error,
) error {
	throttled, unthrottle := context.WithCancel(ctx)
	defer unthrottle()
	f := &largeFetch{done: make(chan struct{}), unthrottle: unthrottle}
	waited, err := c.begin(ctx, key, f)
	if err != nil {
		return err
	}
	defer func() {
		c.mu.Lock()
		delete(c.fetching, key)
		c.mu.Unlock()
		close(f.done)
	}()
	if waited && c.PullChanges != nil && await(ctx, c.PullChanges, peer, key) == nil {
		return nil // the earlier fetch has brought the rest
	}
	if charge != nil {
		return c.fetch(ctx, peer, key, func(ctx context.Context, size int) error {
			if err := charge(throttled, size); throttled.Err() == nil {
				return err
			}
			return ctx.Err()
		})
	}
	select {
	case c.fetchSem <- struct{}{}:
		defer func() { <-c.fetchSem }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return c.fetch(ctx, peer, key, nil)
}

// begin waits until no other fetch of the key is running, and registers f.
func (c *Transfers) begin(ctx context.Context, key object.Key, f *largeFetch) (waited bool, _ error) {
	for ; ; waited = true {
		c.mu.Lock()
		before := c.fetching[key]
		if before == nil {
			c.fetching[key] = f
			c.mu.Unlock()
			return waited, nil
		}
		c.mu.Unlock()
		before.unthrottle()
		select {
		case <-before.done:
		case <-ctx.Done():
			return waited, ctx.Err()
		}
	}
}

func (c *Transfers) fetch(
	ctx context.Context, peer ring.NodeID, key object.Key, charge func(context.Context, int) error,
) error {
	id, theirs, err := c.open(ctx, peer, key)
	if err != nil || len(theirs) == 0 {
		return err
	}
	defer c.Peers.Call(string(peer), c.Kind, dropRequest(id), pageTimeout, func(transport.Reply) {})
	if c.Store.Covers(key, theirs) {
		return nil
	}
	if err := c.checkSpace(key); err != nil {
		return err
	}
	begun, spare := time.Now(), c.Store.DiskSpare()
	into, err := c.Store.Copy(key, theirs)
	if err != nil {
		return err
	}
	defer into.Close()
	size, err := c.receive(ctx, peer, id, into, charge)
	if errors.Is(err, engine.ErrDiskFull) {
		c.noteShortage(key, spare, size)
	}
	if err != nil {
		return err
	}
	c.Fetched.Add(1)
	c.Logger.Info("a large object was fetched", "peer", peer, "bytes", size, "took", time.Since(begun))
	return nil
}

// receive completes a copy with the pages of a peer's snapshot. It returns the bytes received, also with an error.
func (c *Transfers) receive(
	ctx context.Context, peer ring.NodeID, id uint64, into *engine.Copy, charge func(context.Context, int) error,
) (size int, _ error) {
	pending := c.requestPage(ctx, peer, id, "")
	for more := true; more; {
		p := <-pending
		if p.err != nil {
			return size, fmt.Errorf("page of a large object: %w", p.err)
		}
		more = p.more
		if more {
			pending = c.requestPage(ctx, peer, id, p.next)
		}
		size += len(p.cells)
		if err := into.Add(p.cells); err != nil {
			return size, err
		}
		mutant.Reach(mutant.AmidHandoff, uint64(c.Store.Node()))
		if charge != nil {
			if err := charge(ctx, len(p.cells)); err != nil {
				return size, err
			}
		}
	}
	return size, into.Finish()
}

// Push makes a peer cover this store's current version of a key. sent is false if it already did.
func (c *Transfers) Push(ctx context.Context, peer ring.NodeID, key object.Key) (sent bool, err error) {
	own, err := c.Store.Peek(key)
	if err != nil || own == nil {
		return false, err
	}
	for request := takeRequest(key, own.Context); ; sent = true {
		reply, err := c.call(ctx, peer, request)
		if err != nil || (len(reply) == 1 && reply[0] == taken) {
			return sent, err
		}
	}
}

// serveTake fetches a key from the requesting peer, and responds whether the store covers it yet.
func (c *Transfers) serveTake(from ring.NodeID, key object.Key, context causal.Context) ([]byte, error) {
	if !c.Owns(key.Slot()) {
		return nil, fmt.Errorf("slot %d: %w", key.Slot(), errNotHeld)
	}
	if c.Store.Covers(key, context) {
		return []byte{taken}, nil
	}
	f := c.startFetch(from, key)
	select {
	case <-f.done:
		return []byte{inProgress}, f.err // the peer's next request checks the result
	case <-time.After(takeWait):
		return []byte{inProgress}, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

// errNotHeld means that this node does not own the slot.
var errNotHeld = errors.New("not a slot of this node")

// startFetch fetches a key in the background, unless a requested fetch of it is already running.
func (c *Transfers) startFetch(from ring.NodeID, key object.Key) *largeFetch {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.requested[key]
	if f != nil {
		return f
	}
	f = &largeFetch{done: make(chan struct{})}
	c.requested[key] = f
	c.Go(func() {
		f.err = c.Fetch(c.ctx, from, key, nil)
		c.mu.Lock()
		delete(c.requested, key)
		c.mu.Unlock()
		close(f.done)
	})
	return f
}

// call sends a request to a peer, retrying on transport errors.
func (c *Transfers) call(ctx context.Context, peer ring.NodeID, payload []byte) ([]byte, error) {
	for try := 1; ; try++ {
		replies := make(chan transport.Reply, 1)
		c.Peers.Call(string(peer), c.Kind, payload, pageTimeout, func(r transport.Reply) { replies <- r })
		select {
		case r := <-replies:
			if r.Err == nil && r.Status != 0 {
				return nil, fmt.Errorf("%w: %s", errRefused, r.Payload)
			}
			if r.Err == nil || try == pageTries {
				return r.Payload, r.Err
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if err := throttle.Sleep(ctx, pagePause); err != nil {
			return nil, err
		}
	}
}

// open makes a peer open a snapshot of a key. The returned context is empty if the peer does not have the key.
func (c *Transfers) open(
	ctx context.Context, peer ring.NodeID, key object.Key,
) (id uint64, theirs causal.Context, err error) {
	reply, err := c.call(ctx, peer, openRequest(key))
	if err != nil || len(reply) == 0 {
		return 0, nil, err
	}
	return decodeOpened(reply)
}

// cellPage is the response to a copyPage request.
type cellPage struct {
	cells []byte
	next  object.CellName // where the next begins
	more  bool            // there is a next
	err   error
}

// requestPage requests the page that starts at a cell name.
func (c *Transfers) requestPage(
	ctx context.Context, peer ring.NodeID, id uint64, from object.CellName,
) <-chan cellPage {
	response := make(chan cellPage, 1)
	c.Go(func() {
		reply, err := c.call(ctx, peer, pageRequest(id, from))
		if err != nil {
			response <- cellPage{err: err}
			return
		}
		response <- decodeCellPage(reply)
	})
	return response
}
