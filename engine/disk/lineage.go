package disk

import (
	"github.com/kindredkv/kindred/engine/causal"
)

// Lineage is how far a store has come, as it tells its peers. A store that is put back to an old copy of its disk is
// one whose peers know it to have come further: what it acknowledged since is gone, and what all have let go of since
// is back.
type Lineage struct {
	Node causal.Node
	// Run is the mark of the store as it was opened, another for each run.
	Run SyncMark
	// Found is the ceiling of times that was on disk then, Ceiling that of now, which is on disk too. A ceiling is
	// raised ahead of the wall clock while there are writes, whatever the sync policy, so a store that was not put back
	// finds every ceiling that it has told anybody.
	Found, Ceiling causal.Time
}

// Lineage tells how far the store has come.
func (d *Disk) Lineage() Lineage {
	return Lineage{Node: d.node, Run: d.first, Found: d.found, Ceiling: causal.Time(d.ceiling.Load())}
}

// PutBack reports whether this is the store that was seen at another time, as it was before: on a disk that was put
// back since.
func (l Lineage) PutBack(seen Lineage) bool {
	return seen.Node == l.Node && seen.Run != l.Run && seen.Ceiling > l.Found
}

// Begun is a time that is not before any that earlier runs of this store have issued, and before all that this one
// does.
func (d *Disk) Begun() causal.Time { return d.found }
