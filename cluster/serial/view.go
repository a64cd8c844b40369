package serial

import (
	"fmt"
	"hash/fnv"
	"slices"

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
	id       uint64 // a hash of the rest
	table    *ring.Table
	nodes    map[causal.Node]ring.NodeID // by their stores
	patterns []string                    // of all nodes, sorted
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
	v.id = hash.Sum64()
	return v
}

// matches reports whether a key is under a pattern, and so takes only serial writes.
func (v *view) matches(key object.Key) bool {
	for _, pattern := range v.patterns {
		if glob.Match(pattern, key.Name) {
			return true
		}
	}
	return false
}

func (v *view) matchesAll(keys []object.Key) bool {
	return !slices.ContainsFunc(keys, func(key object.Key) bool { return !v.matches(key) })
}

// acceptors returns the primaries of a slot in both placements.
func (v *view) acceptors(slot object.Slot) []ring.NodeID {
	return append(slices.Clip(v.table.Primaries(slot)), v.table.Pending(slot)...)
}

// voter is an acceptor in a quorum.
type voter struct {
	node ring.NodeID
	// incomplete means that its store has not bootstrapped. It can keep a vote, but knows nothing of earlier ones.
	incomplete bool
}

// isQuorum reports whether distinct voters are a majority of both placements. Incomplete stores do not count in the
// placement that serves reads.
func (v *view) isQuorum(slot object.Slot, voters []voter) bool {
	primaries, next := v.table.Primaries(slot), v.table.Next(slot)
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
