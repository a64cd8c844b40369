package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// ClusterID distinguishes clusters that have the same name. It is generated when a cluster is founded, sent with all
// gossip, and persisted by every node that joins. A node has id 0 while it is joining, and adopts the first id that it
// sees.
//
// An odd id marks a cluster founded by a standalone node, one without seeds. Its data is independent, so it never
// merges with another cluster. Nodes that have each other as seeds may found several clusters, in a race or a
// partition; those have even ids, and merge if they are related: see seedSet.
type ClusterID uint64

func newClusterID(standalone bool) ClusterID {
	id := ClusterID(rand.Uint64()) &^ 1
	if standalone {
		return id | 1
	}
	return max(id, 2)
}

// derivedClusterID returns the id of a cluster from a version without ids. Its members get the same one as they are
// upgraded, and so never refuse each other.
func derivedClusterID(records Records) ClusterID {
	first := records.List()[0]
	return max(ClusterID(xxh3.HashString(fmt.Sprint(first.ID, " ", first.Store)))&^1, 2)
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

// differs reports whether both ids are known, and not the same.
func (c ClusterID) differs(o ClusterID) bool { return c != o && c != 0 && o != 0 }

// seedSet has the hashes of a node's seeds, as they are configured.
//
// Two clusters are related if a node of each names the same seed, or if one has a store that the other knows. Their
// addresses prove nothing, since a member's old address may be given to a node of any cluster.
type seedSet []uint32

// maxSeedSet keeps a hello within memberlist's limit on metadata.
const maxSeedSet = 16

func newSeedSet(seeds []string) (s seedSet) {
	for _, seed := range seeds {
		s = append(s, uint32(xxh3.HashString(strings.ToLower(seed))))
	}
	slices.Sort(s) // nodes with similar lists keep the same ones
	return s[:min(len(s), maxSeedSet)]
}

func (s seedSet) overlaps(o seedSet) bool {
	return slices.ContainsFunc(s, func(seed uint32) bool { return slices.Contains(o, seed) })
}

// idWith returns the id that this node has after a message, or false if that is from an unrelated cluster.
func (k *known) idWith(e *encoded) (ClusterID, bool) {
	both, ok := k.cluster.merge(e.Cluster)
	knows := func(r Record) bool { return k.records[r.ID].Store == r.Store }
	return both, ok && (!k.cluster.differs(e.Cluster) || k.seeds.overlaps(e.Seeds) ||
		slices.ContainsFunc(e.Records, knows))
}

// ErrOtherCluster is returned for a node of another cluster that cannot merge with this one.
var ErrOtherCluster = fmt.Errorf("%w: it is of another cluster", ErrIncompatible)

// ClusterID returns the id of this node's cluster, as currently known.
func (m *Membership) ClusterID() ClusterID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.cluster
}

// IsCompatible reports whether a node with the given cluster id may belong to this node's cluster. Related clusters
// are compatible once gossip has merged them.
func (m *Membership) IsCompatible(id ClusterID) bool { return !m.ClusterID().differs(id) }
