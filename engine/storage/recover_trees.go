package storage

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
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
func (q *replayQueue) addRedo(t *tree, entries []byte, position disk.Position) bool {
	if len(entries) == 0 {
		return true
	}
	if t.redo == nil {
		q.trees, t.redoChanges = append(q.trees, t), 0
	}
	q.redoSize -= cap(t.redo)
	t.redo = t.redo.with(entries, position)
	q.redoSize += cap(t.redo)
	return applyEntries(&t.redoChanges, entries)
}

// entryCount is Entries that only counts the changes.
type entryCount int

func (n *entryCount) Set(string, []byte) { *n++ }
func (n *entryCount) Delete(string)      { *n++ }

// redoLong applies the redo of the trees that cannot defer it.
func (q *replayQueue) redoLong() error {
	q.trees = slices.DeleteFunc(q.trees, func(t *tree) bool {
		return t.redo != nil && t.redoChanges <= maxDeferredChanges && len(t.redo) <= maxDeferredBytes
	})
	return q.redoAll()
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

// redoChange locates a change of a redo.
type redoChange struct {
	prefix   uint64 // of the key
	at       int
	position disk.Position
}

// sortedRedo lets the changes of a leaf follow each other. Only those of one entry depend on their order.
func (t *tree) sortedRedo() []redoChange {
	all := make([]redoChange, 0, t.redoChanges)
	t.redo.each(func(c change, at int, position disk.Position) {
		all = append(all, redoChange{mem.PrefixOf(c.key), at, position})
	})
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
	saved, n := p.savedAt(), min(len(p.changes), redoTogether)
	changes, keys := make([]change, 0, n), lookups{all: make([]btree.Lookup, 0, n)}
	for some := range slices.Chunk(p.changes, redoTogether) {
		version := p.Writable()
		changes = p.appendAfter(changes[:0], some, saved)
		if len(changes) > 0 && saved != 0 { // the marks describe this very version
			changes = redoWithoutLeaves(version.Redo(keys.of(version, changes)), changes)
		}
		btree.Prefetch(keys.of(version, changes))
		for _, c := range changes {
			c.applyTo(version)
		}
		p.Commit(version)
	}
	if p.last {
		p.redo = nil
	}
}

// appendAfter appends those of some changes that follow a position.
func (p redoPart) appendAfter(to []change, some []redoChange, position disk.Position) []change {
	for i, c := range some {
		mem.Prefetch(&p.redo[some[min(i+8, len(some)-1)].at])
		if in := wire.NewReader(p.redo[c.at:]); c.position > position {
			to = append(to, readChange(&in))
		}
	}
	return to
}

// redoWithoutLeaves applies the changes that need no leaf, and returns the others.
func redoWithoutLeaves(to *btree.Redo, changes []change) []change {
	defer to.Flush()
	rest, waiting := changes[:0], map[string]bool{}
	for _, c := range changes {
		added, known := c.added()
		if done := known && !waiting[c.key] && to.Change(c.key, c.value, added); !done {
			rest, waiting[c.key] = append(rest, c), true
		}
	}
	return rest
}

// of replaces the lookups with those for some changes of a tree, and returns them.
func (l *lookups) of(t *btree.Tree, changes []change) []btree.Lookup {
	l.tree, l.all = t, l.all[:0]
	for _, c := range changes {
		c.applyTo(l)
	}
	return l.all
}
