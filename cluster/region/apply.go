package region

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// chunkRecords is how many records go to the replicas at a time. The keys of their transactions are locked meanwhile.
const chunkRecords = 512

// copier copies a large object from the other region, and returns the coverage reached.
type copier func(largeCopy) Coverage

// apply stores records on the primaries of their keys, and returns the coverage reached. Where gaps keep a key below
// want, it fetches the whole object. If full disks do, it stores the other changes, and returns engine.ErrDiskFull.
func (s *source) apply(
	ctx context.Context, records []journal.Record, want Coverage, copyLarge copier,
) (stored Coverage, full error) {
	stored, gaps := Complete, map[object.Key]bool{}
	for chunk := range slices.Chunk(s.t.sharedOnly(slices.Clone(records)), chunkRecords) {
		var d *delivery
		if err := s.o.WithLocks(transactionKeys(chunk), func() { d = s.deliver(chunk) }); err != nil {
			return Partial, err
		}
		for i, key := range d.keys {
			c := s.coverageOf(d.table, key.Slot(), func(id ring.NodeID) bool { return d.has(id, i) })
			switch {
			case c < want && slices.ContainsFunc(d.gaps[i], d.hasSpace):
				gaps[key] = true
			case c < want && len(d.gaps[i]) > 0:
				stored = min(stored, c)
				full = fmt.Errorf("node %.8s of this region: %w", d.gaps[i][0], engine.ErrDiskFull)
			case c == Partial && d.refusal != nil: // the link waits, and says why
				return Partial, d.refusal
			default:
				stored = min(stored, c)
			}
		}
	}
	if len(gaps) == 0 || mutant.Breaks("region-skips-fetch") {
		return stored, full
	}
	fetched, err := s.fetch(ctx, slices.Collect(maps.Keys(gaps)), copyLarge)
	if err != nil {
		return Partial, err
	}
	return min(stored, fetched), full
}

// transactionKeys returns the distinct keys of the records with several changes.
func transactionKeys(records []journal.Record) []object.Key {
	keys := map[object.Key]bool{}
	for _, r := range records {
		if len(r.Changes) > 1 && !mutant.Breaks("region-skips-locks") {
			for _, c := range r.Changes {
				keys[c.Key] = true
			}
		}
	}
	return slices.Collect(maps.Keys(keys))
}

// delivery is the outcome of sending records to their replicas.
type delivery struct {
	*poll
	keys    []object.Key          // of all changes, in order
	gaps    map[int][]ring.NodeID // by index in keys
	refusal error                 // of a node that is reachable
}

func (d *delivery) has(node ring.NodeID, change int) bool {
	return d.answers[node] != nil && !slices.Contains(d.gaps[change], node)
}

func (d *delivery) hasSpace(node ring.NodeID) bool { return !d.answers[node].Full }

// share is the part of a delivery for one node.
type share struct {
	body    []byte
	indexes []int            // in delivery.keys
	pending []journal.Change // of the current record
}

func (s *source) deliver(records []journal.Record) *delivery {
	d, table := &delivery{gaps: map[int][]ring.NodeID{}}, s.o.Peers.Ring()
	shares := make([]share, len(table.Nodes()))
	of := func(node ring.NodeID) *share {
		i, _ := table.Index(node)
		return &shares[i]
	}
	for _, r := range records {
		for _, c := range r.Changes {
			for _, node := range replicasOf(table, c.Key.Slot()) {
				to := of(node)
				to.pending, to.indexes = append(to.pending, c), append(to.indexes, len(d.keys))
			}
			d.keys = append(d.keys, c.Key)
		}
		for i := range shares {
			if to := &shares[i]; len(to.pending) > 0 {
				to.body = journal.Append(to.body, journal.Record{Time: r.Time, Changes: to.pending})
				to.pending = to.pending[:0]
			}
		}
		if s.topology.Load().archived {
			s.o.Journal.Add(journal.Received, slices.Clone(r.Changes))
		}
	}
	d.poll = s.pollEach(table, func(node ring.NodeID) (question, bool) {
		return question{Op: opApply, Source: s.id, body: of(node).body}, of(node).body != nil
	}).onRing()
	for node, a := range d.answers {
		for _, gap := range a.Gaps {
			i := of(node).indexes[gap]
			d.gaps[i] = append(d.gaps[i], node)
		}
	}
	for node, err := range d.missing {
		if s.o.Peers.IsReachable(node) {
			d.refusal = fmt.Errorf("node %.8s of this region: %w", node, err)
		}
	}
	return d
}

// replicasOf returns the primaries of a slot, and those that it gains in a ring change.
func replicasOf(table *ring.Table, slot object.Slot) []ring.NodeID {
	all := slices.Clip(table.Primaries(slot))
	for _, id := range table.Pending(slot) {
		if !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all
}

// coverageOf returns the coverage of a change that some replicas have, before and after a ring change.
func (s *Service) coverageOf(table *ring.Table, slot object.Slot, has func(ring.NodeID) bool) Coverage {
	c := Complete
	for _, replicas := range [...][]ring.NodeID{table.Primaries(slot), table.Pending(slot)} {
		n := 0
		for _, id := range replicas {
			if has(id) {
				n++
			}
		}
		switch {
		case n == len(replicas):
		case n >= s.writeQuorum(len(replicas)):
			c = Acknowledged
		default:
			return Partial
		}
	}
	return c
}
