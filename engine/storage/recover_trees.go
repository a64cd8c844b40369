package storage

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

const (
	// The redo of all trees takes up to a share of the cache, or minRedo.
	redoShare, minRedo = 16, 64 << 10
	// A longer redo is applied before the store opens, because a command would wait for it too long.
	maxDeferredChanges, maxDeferredBytes = 512, 1 << 20
	// redoBytes is about the most memory that applying a change takes: that of a leaf.
	redoBytes = 8 << 10
	// The pages of redoTogether changes of one tree are read together.
	redoTogether = 4096
)

func (q *replayQueue) redoLimit() int { return int(max(q.db.cacheBytes.Load()/redoShare, minRedo)) }

// addRedo appends to the redo of a tree, and reports whether the entries are well formed.
func (q *replayQueue) addRedo(t *tree, entries []byte) bool {
	if t.redo == nil && len(entries) > 0 {
		q.trees, t.redoChanges = append(q.trees, t), 0
	}
	if before := cap(t.redo); len(t.redo)+len(entries) > before {
		t.redo = mem.Append(mem.Uninitialized(2*before+len(entries)), t.redo)
		q.redoSize += cap(t.redo) - before
	}
	t.redo = append(t.redo, entries...)
	return applyEntries(&t.redoChanges, entries)
}

// entryCount is Entries that only counts the changes.
type entryCount int

func (n *entryCount) Set(string, []byte) { *n++ }
func (n *entryCount) Delete(string)      { *n++ }

// redoLong applies the redo of the trees that cannot defer it, and reports whether others have one.
func (q *replayQueue) redoLong() (deferred bool, err error) {
	q.trees = slices.DeleteFunc(q.trees, func(t *tree) bool {
		short := t.redo != nil && t.redoChanges <= maxDeferredChanges && len(t.redo) <= maxDeferredBytes
		deferred = deferred || short
		return short
	})
	return deferred, q.redoAll()
}

// redoAll applies the redo of q.trees, in rounds that fit in memory.
func (q *replayQueue) redoAll() error {
	slices.SortFunc(q.trees, compareTrees)
	var round []redoPart
	limit, taken := q.redoLimit()/redoBytes, 0
	for _, t := range q.trees {
		for rest := t.sortedRedo(); len(rest) > 0; {
			n := min(len(rest), limit-taken)
			round, rest, taken = append(round, redoPart{t, rest[:n], n == len(rest)}), rest[n:], taken+n
			if taken < limit {
				break
			}
			if err := q.redoRound(round); err != nil {
				return err
			}
			round, taken = round[:0], 0
		}
	}
	q.trees, q.redoSize = nil, 0
	return q.redoRound(round)
}

// redoRound changes different trees in parallel.
func (q *replayQueue) redoRound(round []redoPart) error {
	q.db.disk.Overlap(len(round), func(i int) { round[i].apply() })
	return q.spillIfFull()
}

// redoChange is a change of a redo. As Entries, it takes the prefix.
type redoChange struct {
	prefix uint64 // of the key
	at     int
}

func (c *redoChange) Set(key string, _ []byte) { c.Delete(key) }
func (c *redoChange) Delete(key string)        { c.prefix = mem.PrefixOf(key) }

// sortedRedo lets the changes of a leaf follow each other. Only those of one entry depend on their order.
func (t *tree) sortedRedo() []redoChange {
	all := make([]redoChange, 0, t.redoChanges)
	for in := wire.NewReader(t.redo); in.Len() > 0; {
		all = append(all, redoChange{at: len(t.redo) - in.Len()})
		applyEntry(&all[len(all)-1], &in)
	}
	mem.SortByPrefix(all, func(c redoChange) uint64 { return c.prefix },
		func(a, b redoChange) int { return cmp.Compare(a.prefix, b.prefix) })
	return all
}

// redoPart is the changes of one tree in one round.
type redoPart struct {
	*tree
	changes []redoChange
	last    bool
}

func (p redoPart) apply() {
	keys := lookups{all: make([]btree.Lookup, 0, min(len(p.changes), redoTogether))}
	for some := range slices.Chunk(p.changes, redoTogether) {
		keys.tree, keys.all = p.Current(), keys.all[:0]
		p.writeTo(&keys, some)
		btree.Prefetch(keys.all)
		version := p.Writable()
		p.writeTo(version, some)
		p.Commit(version)
	}
	if p.last {
		p.redo = nil
	}
}

func (p redoPart) writeTo(to Entries, changes []redoChange) {
	for i, c := range changes {
		mem.Prefetch(&p.redo[changes[min(i+8, len(changes)-1)].at])
		in := wire.NewReader(p.redo[c.at:])
		applyEntry(to, &in)
	}
}
