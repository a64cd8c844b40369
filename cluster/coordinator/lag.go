package coordinator

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// After an outage, catching up on a large key can take far longer than a command may. The node is then lagging: it
// refuses the commands that another primary can run, and has its slots bypassed until it has caught up.

const (
	// A pull is late after lateHedges hedge delays, or lateTails times the peer's tail latency if that is longer.
	lateHedges, lateTails = 2, 5
	// lagProbation keeps a node lagging after a fetch, so that its slots do not move back and forth for each key.
	lagProbation = 3 * time.Second
)

// lag tracks the fetches that take long.
type lag struct {
	copying atomic.Bool // copies is not empty

	mu     sync.Mutex                   // guards the fields below, and those of a fetch that say so
	keys   map[object.Key]int           // counts the late pulls and the copy of each
	copies map[object.Key]chan struct{} // closed at their end
	ended  time.Time                    // of the latest one
	began  time.Time                    // when lasts last became true
}

func (l *lag) lasts() bool { return len(l.keys) > 0 || time.Since(l.ended) < lagProbation }

// copiesKeyOf reports whether one of a command's keys is being copied in pages.
func (l *lag) copiesKeyOf(command *Command) bool {
	if !l.copying.Load() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range command.Keys {
		if l.copies[key] != nil {
			return true
		}
	}
	return false
}

// Lagging reports whether this node is catching up on a key that is in use.
func (c *Coordinator) Lagging() bool {
	c.lag.mu.Lock()
	defer c.lag.mu.Unlock()
	return c.lag.lasts()
}

// LagsSinceStart is Lagging for what the node has missed before it started.
func (c *Coordinator) LagsSinceStart() bool {
	c.lag.mu.Lock()
	defer c.lag.mu.Unlock()
	return c.lag.lasts() && c.lag.began.Sub(c.replica.inDoubt.begun) < staleAfterPartition
}

// beginLag counts a long fetch, if this node is a primary of its key. It and its result need lag.mu.
func (c *Coordinator) beginLag(key object.Key) (end func()) {
	l := &c.lag
	if !slices.Contains(c.Ring().Primaries(key.Slot()), c.Self) {
		return func() {}
	}
	if !l.lasts() {
		l.began = time.Now()
		c.BeganLagging()
	}
	l.keys[key]++
	return func() {
		l.ended = time.Now()
		if l.keys[key]--; l.keys[key] == 0 {
			delete(l.keys, key)
		}
	}
}

// Fetch describes a version of a key that the local store needs.
type Fetch struct {
	From   ring.NodeID
	Key    object.Key
	Needed causal.Context
	// Urgent means that the caller has an alternative to waiting.
	Urgent bool
}

// Fetch merges a peer's copy of a key into the local store. done is called once, from any goroutine. It gets ErrLagging
// if an urgent fetch is late, or a copy in pages takes half a timeout. Both continue in the background.
func (c *Coordinator) Fetch(request Fetch, done func(error)) {
	f := &fetch{Fetch: request, c: c, done: done}
	c.lag.mu.Lock()
	late, copied := c.lag.keys[f.Key] > 0, c.lag.copies[f.Key]
	c.lag.mu.Unlock()
	switch {
	case late && f.Urgent:
		done(ErrLagging)
	case copied != nil:
		f.awaitCopy(copied)
	default:
		patience := max(lateHedges*c.Settings().HedgeDelay, lateTails*c.Peers.Late(string(f.From)))
		f.timer = time.AfterFunc(patience, func() { c.running.do(f.checkLate) })
		c.replica.pullUpTo(peerKey{f.From, f.Key}, f.Needed, f.pulled)
	}
}

// fetch is a running Fetch.
type fetch struct {
	Fetch
	c     *Coordinator
	done  func(error)
	timer *time.Timer

	// lag.mu guards these.
	endLag func() // nil unless its pull is late
	ended  bool
}

func (f *fetch) checkLate() {
	c := f.c
	if up, silence := c.Peers.Reach(string(f.From)); !up || silence > 0 || c.Store.Covers(f.Key, f.Needed) {
		return // not this store's fault
	}
	own, _ := c.Store.Peek(f.Key)
	_, replays := c.replica.replaying.Load(peerKey{f.From, f.Key})
	if !replays && own != nil && own.Cell(object.ValueCell) != nil {
		return // pulling a whole string takes no longer than the write that may still be on its way
	}
	c.lag.mu.Lock()
	late := !f.ended
	if late {
		f.endLag = c.beginLag(f.Key)
	}
	c.lag.mu.Unlock()
	if late && f.Urgent {
		f.done(ErrLagging)
	}
}

func (f *fetch) pulled(err error) {
	f.timer.Stop()
	var copied chan struct{}
	if errors.Is(err, engine.ErrTooLarge) {
		copied = f.c.copyFrom(peerKey{f.From, f.Key})
	}
	f.c.lag.mu.Lock()
	if f.ended = true; f.endLag != nil {
		f.endLag()
	}
	f.c.lag.mu.Unlock()
	switch {
	case f.endLag != nil && f.Urgent: // checkLate has answered
	case copied != nil:
		f.awaitCopy(copied)
	default:
		f.done(err)
	}
}

func (f *fetch) awaitCopy(copied chan struct{}) {
	waits := !f.Urgent && len(f.Needed) > 0 && f.c.running.start(func() {
		select {
		case <-copied:
		case <-time.After(f.c.Settings().Timeout / 2):
		}
		if f.c.Store.Covers(f.Key, f.Needed) {
			f.done(nil)
		} else {
			f.done(ErrLagging)
		}
	})
	if !waits {
		f.done(ErrLagging)
	}
}

// copyFrom starts to copy a key in pages, and then to pull what was written meanwhile, unless that has begun.
func (c *Coordinator) copyFrom(at peerKey) (copied chan struct{}) {
	c.lag.mu.Lock()
	if copied = c.lag.copies[at.key]; copied != nil {
		c.lag.mu.Unlock()
		return copied
	}
	copied, endLag := make(chan struct{}), c.beginLag(at.key)
	c.lag.copies[at.key] = copied
	c.lag.copying.Store(true)
	c.lag.mu.Unlock()
	end := func(err error) {
		if errors.Is(err, engine.ErrTooLarge) {
			c.Logger.Warn("a large object changed by more than repl-backlog-size while it was copied", "peer", at.peer)
		} else if err != nil {
			c.replica.warn("a large object could not be copied", at.peer, err)
		}
		c.lag.mu.Lock()
		delete(c.lag.copies, at.key)
		c.lag.copying.Store(len(c.lag.copies) > 0)
		endLag()
		c.lag.mu.Unlock()
		close(copied)
		c.replica.touch(at.peer, at.key)
	}
	pullRest := func(err error) {
		if err != nil {
			end(err)
		} else {
			c.replica.pull(at, end)
		}
	}
	// What the store misses may be a bulk change that it is still applying.
	c.Store.AfterSlow(at.key.Slot(), func(error) { c.replica.pull(at, inPages(c.CopyFrom, at, pullRest)) })
	return copied
}

// replaceable reports whether another primary could run the command. mu must be held.
func (o *op) replaceable() bool {
	return o.b.txn == nil && slices.ContainsFunc(o.primaries, func(id ring.NodeID) bool {
		peer := o.b.peer(id)
		return id != o.b.c.Self && peer.up && !peer.slow
	})
}
