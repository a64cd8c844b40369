package storage

import (
	"fmt"
	"math"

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

// checkStamp fails the store if changes of a tree, which may be nil, are logged from a position before its stamp.
// Recovery would skip them. That takes a log whose synced end was cut off.
func (d *dataset) checkStamp(t *tree, from disk.Position) {
	if t != nil && disk.Position(t.Stamp()) > from {
		d.db.Fail(errAheadOfLog)
	}
}

// logEnd returns where the next entry will begin, or a position after all stamps if no log is open.
func (db *DB) logEnd() disk.Position {
	if db.log == nil {
		return math.MaxInt64
	}
	return db.log.End()
}
