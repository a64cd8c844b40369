package coordinator

import (
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// The quorum of future primaries needs a joining node if another is down, or the cluster has fewer than W nodes. Gossip
// announces that node a little before it is connected. Writes wait for its first connection rather than fail.

// firstContacts tracks the first connection to each peer.
type firstContacts struct {
	mu      sync.Mutex                    // guards pending
	pending map[ring.NodeID]chan struct{} // nil for a peer that is no longer awaited
}

// await returns a channel that is closed when a peer first connects, or longest after the first call. It returns nil
// once that has happened.
func (f *firstContacts) await(id ring.NodeID, longest time.Duration) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, known := f.pending[id]; !known {
		f.pending[id] = make(chan struct{})
		time.AfterFunc(longest, func() { f.end(id) })
	}
	return f.pending[id]
}

// end stops waiting for a peer.
func (f *firstContacts) end(id ring.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if waiting := f.pending[id]; waiting != nil {
		close(waiting)
	}
	f.pending[id] = nil
}

// awaitJoiner returns a channel to wait for if a write needs a joining node that has yet to connect, and otherwise nil.
func (c *Coordinator) awaitJoiner(table *ring.Table, command *Command) <-chan struct{} {
	if command.Mode&Write == 0 {
		return nil
	}
	settings, future := c.Settings(), table.Next(command.Slot)
	need := int(command.Quorum.Or(settings.Quorum).Within(len(future)).W)
	var awaited <-chan struct{}
	for _, id := range future {
		// A peer that connects after this check is either awaited, or reachable when the caller goes on.
		if up, _ := c.Peers.Reach(string(id)); up || id == c.Self {
			need--
		} else if contact := c.contacts.await(id, settings.Timeout/4); contact != nil {
			awaited = contact
		}
	}
	if need <= 0 {
		return nil
	}
	return awaited
}

// afterJoiners calls resume once the joining nodes have connected, or are no longer awaited.
func (c *Coordinator) afterJoiners(resume func()) {
	for _, n := range c.Ring().Nodes() {
		if n.State != ring.Joining || n.ID == c.Self {
			continue
		}
		contact := c.contacts.await(n.ID, c.Settings().Timeout/4)
		if contact != nil && c.running.start(func() { <-contact; c.afterJoiners(resume) }) {
			return
		}
	}
	resume()
}

// waitForJoiner calls resume on another goroutine after awaitJoiner. It returns false if the command need not wait.
func (c *Coordinator) waitForJoiner(table *ring.Table, command *Command, resume func()) bool {
	contact := c.awaitJoiner(table, command)
	return contact != nil && c.running.start(func() {
		<-contact
		resume()
	})
}

// waitForJoiner delays the replicate phase of writes that were planned before a join began. It returns false if they
// need not wait. mu must be held.
func (b *batch) waitForJoiner(table *ring.Table) bool {
	for i := 0; table.Changing() && i < len(b.ops); i++ {
		if o := &b.ops[i]; !o.finished() && o.table != table {
			if waits := b.c.waitForJoiner(table, o.command, b.replicate); waits {
				return true
			}
		}
	}
	return false
}
