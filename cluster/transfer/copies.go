package transfer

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
)

// Objects that are too large for a message go from store to store in pages of cells. The store that is to have one fetches it: it asks for a page
// when it has room for it, and neither end has more of it in memory. The other keeps a snapshot open meanwhile (served.go), so all
// pages are of one moment. A store that wants to give one away asks the other to fetch it.
const (
	// fetchedAtOnce is how many are fetched at a time. Others wait.
	fetchedAtOnce = 2
	// pageTries is how often a page is asked for, with pagePause in between: a connection that was lost is soon there again.
	pageTries = 5
	pagePause = time.Second
	// pageTimeout is how long a page may take.
	pageTimeout = 30 * time.Second
	// takeWait is how long a request to fetch something waits for the end of that. Then it is sent again.
	takeWait = time.Second
)

// errRefused says that a peer does not give what it was asked for: it was restarted, or has given this node up.
var errRefused = errors.New("the peer refuses")

// Peers carries requests to other nodes.
type Peers interface {
	// Call sends a request and calls done once, from any goroutine, with the reply or why there is none.
	Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
}

// Options are what Copies work with.
type Options struct {
	Store *engine.Store
	Peers Peers
	// Kind is that of the requests.
	Kind uint8
	// Takes reports whether this node is to hold a slot.
	Takes func(object.Slot) bool
	// Go runs what goes on in the background.
	Go     func(func())
	Logger *slog.Logger
}

// Copies fetches objects from other nodes, and serves them to others. Its methods may be called from any goroutine.
type Copies struct {
	Options
	// Fetched counts the objects that have been.
	Fetched atomic.Uint64

	ctx  context.Context
	room chan struct{} // has room for those that are fetched at once

	mu       sync.Mutex               // guards the rest
	fetching map[object.Key]*fetch    // one a key
	asked    map[object.Key]*fetch    // those that others have asked for
	served   map[uint64]*servedObject // by id
}

// fetch is an object that is being fetched.
type fetch struct {
	done chan struct{} // closed at the end
	err  error         // why it failed, before done is closed
}

// NewCopies returns Copies that end with ctx.
func NewCopies(ctx context.Context, o Options) *Copies {
	return &Copies{
		Options: o, ctx: ctx, room: make(chan struct{}, fetchedAtOnce),
		fetching: map[object.Key]*fetch{}, asked: map[object.Key]*fetch{}, served: map[uint64]*servedObject{},
	}
}

// Fetching reports whether an object of a slot is being fetched. What it will bring is as old as the beginning of that, so nothing of
// the slot may be forgotten.
func (c *Copies) Fetching(slot object.Slot) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.fetching {
		if key.Slot() == slot {
			return true
		}
	}
	return false
}

// Fetch has this store cover what a peer holds of a key when it is called. pay is told of the bytes of each page, and may wait; nil: they
// are for free.
func (c *Copies) Fetch(ctx context.Context, peer ring.NodeID, key object.Key, pay func(context.Context, int) error) error {
	f, err := c.begin(ctx, key)
	if err != nil {
		return err
	}
	defer func() {
		c.mu.Lock()
		delete(c.fetching, key)
		c.mu.Unlock()
		close(f.done)
	}()
	select {
	case c.room <- struct{}{}:
		defer func() { <-c.room }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return c.fetch(ctx, peer, key, pay)
}

// begin waits until nobody fetches the key, and enters that somebody does.
func (c *Copies) begin(ctx context.Context, key object.Key) (*fetch, error) {
	for {
		c.mu.Lock()
		before := c.fetching[key]
		if before == nil {
			f := &fetch{done: make(chan struct{})}
			c.fetching[key] = f
			c.mu.Unlock()
			return f, nil
		}
		c.mu.Unlock()
		select {
		case <-before.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *Copies) fetch(ctx context.Context, peer ring.NodeID, key object.Key, pay func(context.Context, int) error) error {
	id, theirs, err := c.open(ctx, peer, key)
	if err != nil || len(theirs) == 0 {
		return err
	}
	defer c.Peers.Call(string(peer), c.Kind, dropRequest(id), pageTimeout, func(transport.Reply) {})
	if covers, err := c.covers(key, theirs); covers || err != nil {
		return err
	}
	into, err := c.Store.Copy(key, theirs)
	if err != nil {
		return err
	}
	defer into.Close()
	begun, size := time.Now(), 0
	asked := c.askPage(ctx, peer, id, "")
	for more := true; more; {
		p := <-asked
		if p.err != nil {
			return fmt.Errorf("page of a large object: %w", p.err)
		}
		if more = p.more; more {
			asked = c.askPage(ctx, peer, id, p.next)
		}
		if err := into.Add(p.cells); err != nil {
			return err
		}
		size += len(p.cells)
		mutant.Reach(mutant.AmidHandoff, uint64(c.Store.Node()))
		if pay != nil {
			if err := pay(ctx, len(p.cells)); err != nil {
				return err
			}
		}
	}
	if err := into.Finish(); err != nil {
		return err
	}
	c.Fetched.Add(1)
	c.Logger.Info("a large object was fetched", "peer", peer, "bytes", size, "took", time.Since(begun))
	return nil
}

// covers reports whether this store has seen all of a context.
func (c *Copies) covers(key object.Key, context causal.Context) (bool, error) {
	own, err := c.Store.Get(key)
	return own != nil && own.Context.CoversAll(context), err
}

// Push has a peer cover what this store holds of a key when it is called. sent is false when it did already.
func (c *Copies) Push(ctx context.Context, peer ring.NodeID, key object.Key) (sent bool, err error) {
	own, err := c.Store.Get(key)
	if err != nil || own == nil {
		return false, err
	}
	for request := takeRequest(key, own.Context); ; sent = true {
		reply, err := c.call(ctx, peer, request)
		if err != nil || len(reply) == 1 && reply[0] == taken {
			return sent, err
		}
	}
}

// serveTake fetches a key from the peer that asks for it, and says whether that is done.
func (c *Copies) serveTake(from ring.NodeID, key object.Key, context causal.Context) ([]byte, error) {
	if !c.Takes(key.Slot()) {
		return nil, fmt.Errorf("slot %d: %w", key.Slot(), errNotHeld)
	}
	if covers, err := c.covers(key, context); covers || err != nil {
		return []byte{taken}, err
	}
	f := c.take(from, key)
	timer := time.NewTimer(takeWait)
	defer timer.Stop()
	select {
	case <-f.done:
		return []byte{underWay}, f.err // it is asked again, and then looked
	case <-timer.C:
		return []byte{underWay}, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

// errNotHeld says that this node is not to hold a slot.
var errNotHeld = errors.New("not a slot of this node")

// take fetches a key in the background, unless that was asked for before.
func (c *Copies) take(from ring.NodeID, key object.Key) *fetch {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.asked[key]
	if f != nil {
		return f
	}
	f = &fetch{done: make(chan struct{})}
	c.asked[key] = f
	c.Go(func() {
		f.err = c.Fetch(c.ctx, from, key, nil)
		c.mu.Lock()
		delete(c.asked, key)
		c.mu.Unlock()
		close(f.done)
	})
	return f
}

// call asks a peer, again when the connection was lost.
func (c *Copies) call(ctx context.Context, peer ring.NodeID, payload []byte) ([]byte, error) {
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
		timer := time.NewTimer(pagePause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return nil, ctx.Err()
		}
	}
}

// open has a peer open a snapshot of a key, and returns the context; an empty one when it knows nothing.
func (c *Copies) open(ctx context.Context, peer ring.NodeID, key object.Key) (id uint64, theirs causal.Context, err error) {
	reply, err := c.call(ctx, peer, openRequest(key))
	if err != nil || len(reply) == 0 {
		return 0, nil, err
	}
	return decodeOpened(reply)
}

// page is an answer to a request for one.
type page struct {
	cells []byte
	next  object.CellName // where the next begins
	more  bool            // there is a next
	err   error
}

// askPage asks for the page that begins with a name.
func (c *Copies) askPage(ctx context.Context, peer ring.NodeID, id uint64, from object.CellName) <-chan page {
	answer := make(chan page, 1)
	c.Go(func() {
		reply, err := c.call(ctx, peer, pageRequest(id, from))
		if err != nil {
			answer <- page{err: err}
			return
		}
		answer <- decodePage(reply)
	})
	return answer
}
