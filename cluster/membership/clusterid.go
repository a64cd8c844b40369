package membership

import (
	"fmt"
	"math/rand/v2"
)

// ClusterID distinguishes clusters that have the same name. It is generated when a cluster is founded, sent with all
// gossip, and persisted by every node that joins. A node has id 0 while it is joining, or if its records come from a
// version without ids; it adopts the first id that it sees.
//
// An odd id marks a cluster founded by a standalone node, one without seeds. Its data is independent, so it never
// merges with another cluster. Nodes that have each other as seeds may found several clusters, in a race or a
// partition; those have even ids and do merge.
type ClusterID uint64

func newClusterID(standalone bool) ClusterID {
	id := ClusterID(rand.Uint64()) &^ 1
	if standalone {
		return id | 1
	}
	return max(id, 2)
}

func (c ClusterID) foundedStandalone() bool { return c&1 != 0 }

// merge returns the id that two nodes share after they have exchanged ids. ok is false if their clusters must not
// merge. The smallest id wins, so the order of exchanges does not matter.
func (c ClusterID) merge(o ClusterID) (both ClusterID, ok bool) {
	switch {
	case c == o, o == 0:
		return c, true
	case c == 0:
		return o, true
	case c.foundedStandalone() || o.foundedStandalone():
		return c, false
	}
	return min(c, o), true
}

// ErrOtherCluster is returned for a node of another cluster that cannot merge with this one.
var ErrOtherCluster = fmt.Errorf("%w: it is of another cluster", ErrIncompatible)

// ClusterID returns the id of this node's cluster, as currently known.
func (m *Membership) ClusterID() ClusterID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.cluster
}

// IsCompatible reports whether a node with the given cluster id may belong to this node's cluster.
func (m *Membership) IsCompatible(id ClusterID) bool {
	_, ok := m.ClusterID().merge(id)
	return ok
}
