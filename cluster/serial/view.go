package serial

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/internal/mutant"
)

// view is what a leader and its acceptors must agree on: the ring, each node's store, and the patterns of serial keys.
// It is immutable.
type view struct {
	id       uint64 // a hash of the rest, and of patternsVersions
	table    *ring.Table
	nodes    map[causal.Node]ring.NodeID // by their stores
	patterns []string                    // of all nodes, sorted
	group    func(uint16) *group         // by its index in the table
}

func newView(table *ring.Table, records []membership.Record) *view {
	v := &view{table: table, nodes: map[causal.Node]ring.NodeID{}}
	hash := fnv.New64a()
	for i := range records {
		r := &records[i]
		if r.State == ring.Removed {
			continue
		}
		v.nodes[r.Store], v.patterns = r.ID, append(v.patterns, r.SerialKeys.List()...)
		if !mutant.Breaks("lost-store-same-view") {
			fmt.Fprintln(hash, r.ID, r.Store)
		}
	}
	slices.Sort(v.patterns)
	v.patterns = slices.Compact(v.patterns)
	fmt.Fprintf(hash, "%d %q", table.Version(), v.patterns)
	for _, version := range patternsVersions(records) {
		fmt.Fprintln(hash, version)
	}
	v.id = hash.Sum64()
	return v
}

// patternsVersions returns when each node's patterns last changed. They keep a view from recurring when a pattern is
// removed and added again: a leader that has missed both would keep its term, and miss the leaderless writes between.
// It returns nil while any record lacks its version, because earlier programs must compute the same id.
func patternsVersions(records []membership.Record) (versions []uint64) {
	for i := range records {
		switch r := &records[i]; {
		case r.State == ring.Removed:
		case r.PatternsVersion == 0:
			return nil
		default:
			versions = append(versions, r.PatternsVersion)
		}
	}
	return versions
}

// install gives each Service a copy of a view. Their groups are made together, when one is first needed.
func (c *Consensus) install(v *view) {
	serial, ordered := *v, *v
	groups := sync.OnceValue(func() [][2]group {
		pairs := make([][2]group, len(v.table.Groups().All))
		for i := range pairs {
			g, a, b, shared := &v.table.Groups().All[i], &pairs[i][0], &pairs[i][1], &leadership{}
			a.Group, a.view, a.leader = g, &serial, &leader{s: c.Serial, group: a, leadership: shared}
			b.Group, b.view, b.leader = g, &ordered, &leader{s: c.Ordered, group: b, leadership: shared}
			a.leader.other, b.leader.other = b.leader, a.leader
		}
		return pairs
	})
	serial.group = func(i uint16) *group { return &groups()[i][0] }
	ordered.group = func(i uint16) *group { return &groups()[i][1] }
	c.Serial.view.Store(&serial)
	c.Ordered.view.Store(&ordered)
}

// equal accepts nil.
func (v *view) equal(o *view) bool { return o != nil && v.id == o.id && maps.Equal(v.nodes, o.nodes) }

// matches reports whether a key is under a pattern, and so takes only serial writes.
func (v *view) matches(key object.Key) bool {
	for _, pattern := range v.patterns {
		if glob.Match(pattern, key.Name) {
			return true
		}
	}
	return false
}

func (v *view) matchesAny(c *coordinator.Command) bool {
	for key := range c.Keys {
		if v.matches(key) {
			return true
		}
	}
	return false
}

// group is a replica group in a view. Its replicas are the acceptors.
type group struct {
	*ring.Group
	view       *view
	leader     *leader
	finished   mailbox[causal.Time]      // for this node's next request: see request.finished
	forgetting atomic.Bool               // see Service.forget
	contended  atomic.Pointer[time.Time] // until when this node combines no requests
	settling   atomic.Bool               // this node has an opSettle under way
	learning   atomic.Bool               // see Service.learn

	grantedNode atomic.Uint64 // the dotNode of the latest lock that this node got
}

func (v *view) groupOf(slot object.Slot) *group { return v.group(v.table.Groups().Of[slot]) }

// groupOfAll returns the group of some slots, or nil if they are in several.
func (v *view) groupOfAll(slots []object.Slot) *group {
	of := &v.table.Groups().Of
	if slices.ContainsFunc(slots, func(slot object.Slot) bool { return of[slot] != of[slots[0]] }) {
		return nil
	}
	return v.groupOf(slots[0])
}

func (g *group) majority() int { return len(g.Primaries)/2 + 1 }

// anyPairIsQuorum reports whether the leader and any other complete store make a quorum.
func (g *group) anyPairIsQuorum() bool {
	return g.majority() == 2 && len(g.Replicas) == len(g.Primaries) && len(g.Next) == len(g.Primaries)
}

// voter is an acceptor in a quorum.
type voter struct {
	node ring.NodeID
	// incomplete means that its store has not bootstrapped. It can keep a vote, but knows nothing of earlier ones.
	incomplete bool
}

// isQuorum reports whether distinct voters are a majority of both placements. Incomplete stores do not count in the
// placement that serves reads.
func (g *group) isQuorum(voters []voter) bool {
	primaries, next := g.Primaries, g.Next
	ofPrimaries, ofNext := 0, 0
	for _, a := range voters {
		if slices.Contains(primaries, a.node) && (!a.incomplete || mutant.Breaks("empty-store-votes")) {
			ofPrimaries++
		}
		if slices.Contains(next, a.node) {
			ofNext++
		}
	}
	return 2*ofPrimaries > len(primaries) && (2*ofNext > len(next) || mutant.Breaks("no-joint-quorum"))
}
