package serial

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Consensus is a node's two Services, and what they share. It is safe for concurrent use.
type Consensus struct {
	Options
	// Serial runs serial commands, and Ordered the ordered writes of ordinary keys.
	Serial, Ordered *Service

	direct    atomic.Int64 // see Standalone
	drain     atomic.Pointer[drain]
	watchdog  watchdog
	suspected sync.Map // ring.NodeID to the time.Time of the latest call of Peers.Suspect
	pingers   sync.Map // ring.NodeID to *pinger
	clock     clockCheck
	slowDisk  atomic.Bool // see noteSlowDisk
	workers
}

// New loads the registers from the store. Update must be called before the result is used.
func New(o Options) (*Consensus, error) {
	c := &Consensus{Options: o, workers: workers{handoff: make(chan func())}}
	c.clock.started, c.watchdog.tick = time.Now(), c.tick
	c.Serial, c.Ordered = c.newService(false), c.newService(true)
	if err := c.Serial.registers.load(o.Store, "serial/"); err != nil {
		return nil, err
	}
	return c, c.Ordered.registers.load(o.Store, "ordered/")
}

func (c *Consensus) both() [2]*Service { return [2]*Service{c.Serial, c.Ordered} }

// Update adopts the member records, and the ring that was built from them.
func (c *Consensus) Update(table *ring.Table, records []membership.Record) {
	if v := newView(table, records); !v.equal(c.Serial.view.Load()) {
		c.install(v)
	}
	c.Serial.reopenIfStandalone()
}

// Run makes the registers of unused groups idle, until ctx is canceled.
func (c *Consensus) Run(ctx context.Context) {
	var serial sync.WaitGroup
	serial.Go(func() { c.Serial.settleRegisters(ctx) })
	c.Ordered.settleRegisters(ctx)
	serial.Wait()
}

// Close waits until nothing uses the store any more. The peers must have been stopped.
func (c *Consensus) Close() {
	for _, s := range c.both() {
		s.registers.mu.Lock()
		s.resumeReadsAndUnlock(nil)
	}
	c.workers.stop()
}

// Serve serves a peer's request. It does not block.
func (c *Consensus) Serve(r *transport.Request) {
	c.serve(r, time.Now().Add(r.Timeout-r.Age()), func(a response) { r.Respond(uint8(a.status), a.payload) })
}

func (c *Consensus) serve(r *transport.Request, deadline time.Time, respond func(response)) {
	s, kind := c.Serial, r.Kind
	if kind >= kindSlotRequest+ordinaryKinds {
		s, kind = c.Ordered, kind-ordinaryKinds
	}
	if kind != kindRunning && kind != kindReopen && !s.hasView(r.RingVersion) {
		respond(response{status: statusOtherView})
		return
	}
	if err := s.dispatch(kind, r, deadline, respond); err != nil {
		c.Logger.Warn("a peer's request failed", "peer", r.From, "kind", r.Kind, "error", err)
		respond(response{status: statusNotDone})
	}
}

// CopyFrom merges a primary's registers of some slots into this node's. A bootstrap calls it before it fetches that
// primary's objects. The primary responds only under this node's view, and so votes in no earlier view afterwards.
func (c *Consensus) CopyFrom(id ring.NodeID, slots *engine.SlotSet) error {
	if err := c.Serial.copyFrom(id, slots); err != nil {
		return err
	}
	return c.Ordered.copyFrom(id, slots)
}

// Holds reports whether a register has a change of a key that may yet be applied. Its tombstone must then stay.
func (c *Consensus) Holds(key object.Key) bool { return c.Serial.holds(key) || c.Ordered.holds(key) }

// Quiet reports whether this node is the origin of no running command or transaction that may write.
func (c *Consensus) Quiet() bool {
	return c.Serial.writing.Load() == 0 && c.Ordered.writing.Load() == 0
}

func (c *Consensus) timeout() time.Duration { return c.Settings().Timeout }

// tick is the interval at which a waiting node checks on the nodes that it waits for.
func (c *Consensus) tick() time.Duration { return c.Settings().HedgeDelay }

func (c *Consensus) stopping() bool { return c.Peers.Context().Err() != nil }
