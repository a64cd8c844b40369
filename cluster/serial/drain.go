package serial

import (
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// drain is the time in which the last node of a cluster finishes its ordered and serial writes. Later commands use the
// store directly, without locks, gates or tombstones, so they have to wait for that.
type drain struct {
	table *ring.Table
	until time.Time // a register that is stuck must not keep the node from serving
	over  atomic.Bool
}

// Draining reports whether this node is alone in the current ring, and has yet to finish those writes. It is cheap.
func (c *Consensus) Draining(table *ring.Table) bool {
	if len(table.Nodes()) != 1 {
		return false
	}
	d := c.drain.Load()
	if d == nil || d.table != table {
		d = &drain{table: table, until: time.Now().Add(2 * c.timeout())}
		c.drain.Store(d)
	}
	if !d.over.Load() && (c.Ordered.idle() && c.Serial.idle() || time.Now().After(d.until) || c.stopping()) {
		d.over.Store(true)
	}
	return !d.over.Load()
}

// idle reports whether no write of this node is under way, and no register holds a change.
func (s *Service) idle() bool { return s.writing.Load() == 0 && s.registers.countBusy() == 0 }
