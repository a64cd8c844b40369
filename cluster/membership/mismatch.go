package membership

import (
	"fmt"

	"github.com/kindredkv/kindred/cluster/ring"
)

// Nodes with different replicas or vnodes compute different rings, so they must not exchange data. Gossip refuses such
// a node and its record, and the others therefore never see its values. The node itself has to refuse their
// connections. It can tell from their saved records, or, if it has none, from what gossip has refused.

// ringMismatch returns an error if a node of the cluster has other replicas or vnodes than self. That can only begin
// with a restart of self, and ends when all nodes have restarted with the same values.
func ringMismatch(self *Record, records []Record) error {
	for i := range records {
		if r := &records[i]; r.State != ring.Removed && !r.sameRing(self) {
			return fmt.Errorf("replicas and vnodes must be equal on all nodes: this node has %d and %d, "+
				"and node %s has %d and %d", self.Replicas, self.Vnodes, r.ID, r.Replicas, r.Vnodes)
		}
	}
	return nil
}

func (r *Record) sameRing(o *Record) bool { return r.Replicas == o.Replicas && r.Vnodes == o.Vnodes }

// Mismatched reports whether differing replicas or vnodes rule out a connection with a node. During a ringMismatch they
// rule out all, or else several such nodes would move data among themselves.
func (m *Membership) Mismatched(id ring.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, known := m.known.records[id]
	return m.known.mismatch != nil || (!known && m.mismatched[id])
}

// noteMismatch remembers that gossip has refused a node for its replicas or vnodes, unless it has a record here.
func (m *Membership) noteMismatch(id ring.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.known.records[id]; known || m.mismatched[id] || len(m.mismatched) >= maxRecords {
		return
	}
	m.mismatched[id] = true
	select {
	case m.mismatchFound <- struct{}{}:
	default:
	}
}
