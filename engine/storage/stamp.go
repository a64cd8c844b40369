package storage

import (
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
)

// The stamp of a saved tree is a position in the log. The tree has all its changes up to there, and no later one. 0
// means that this is unknown.

// stampFor returns the stamp for the current version of a tree. The caller holds its latch.
func (db *DB) stampFor(t *tree) uint64 {
	if db.replay != nil || db.applying.Held() || t.id == IndexTree { // it may lack logged changes
		return 0
	}
	return uint64(db.log.End())
}

// savedAt returns the stamp with which a tree was opened. It may read the root.
func (t *tree) savedAt() disk.Position {
	t.Current().Len()
	return disk.Position(t.Stamp())
}

var errAheadOfLog = fmt.Errorf("%w: a tree has changes that the log has lost", disk.ErrCorrupt)

// checkStamp fails the store if the next changes of a tree would be logged before its stamp, since recovery would skip
// them. That takes a log whose synced end was cut off.
func (d *dataset) checkStamp(t *tree) {
	if log := d.db.log; log != nil && disk.Position(t.Stamp()) > log.End() {
		d.db.Fail(errAheadOfLog)
	}
}
