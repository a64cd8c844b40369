package storage

import (
	"cmp"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
)

// The store's own metadata entries, each a uvarint.
const (
	metaNode    = "node"
	metaEpoch   = "epoch"
	metaCeiling = "ceiling" // no later time was issued
	metaClosed  = "closed"  // the last epoch that ended with Close
	// metaFound is Lineage.Found of the epoch in metaUnreported, if no peer has asked for its lineage.
	metaFound, metaUnreported = "found", "unreported"
)

// identity is what a store knows about itself.
type identity struct {
	node    causal.Node
	epoch   uint64
	clock   *causal.Clock
	started causal.Time   // the ceiling when the store was opened
	found   causal.Time   // the same, or that of the store which was converted
	ceiling atomic.Uint64 // the current one
	first   SyncMark

	reporting sync.Once // see ReportLineage
	reportErr error

	mu      sync.Mutex      // guards the fields below
	synced  SyncMark        // the latest mark that is known to be on disk
	pending []disk.Position // of the marks after it
}

func (db *DB) number(name string) uint64 {
	n, _ := binary.Uvarint(db.meta.get(name))
	return n
}

func appendNumber(b []byte, name string, n uint64) []byte {
	return appendSet(b, name, binary.AppendUvarint(nil, n))
}

// identify starts a new epoch, and gives a new store its id.
func (db *DB) identify() error {
	node, epoch := db.number(metaNode), db.number(metaEpoch)
	for node == 0 {
		node = db.options.Random.Uint64()
	}
	if db.number(metaClosed) != epoch {
		db.options.Logger.Warn("the store was not shut down cleanly; if the machine stopped as well, " +
			"writes that were not synced are lost")
	}
	return db.SetIdentity(causal.Node(node), epoch+1, 0)
}

// startSpread is how far above the ceiling the first time may be: less than a millisecond. Two copies of one disk start
// at the same ceiling, and must not give a key the same actor epoch.
const startSpread = 1 << 15

// SetIdentity durably sets the store's id and current epoch, and restarts the clock above ceiling and above all times
// issued so far. It may be called only while the store is being opened.
func (db *DB) SetIdentity(node causal.Node, epoch uint64, ceiling causal.Time) error {
	id := &db.identity
	id.node, id.epoch, id.started = node, epoch, max(ceiling, causal.Time(db.number(metaCeiling)))
	id.found = cmp.Or(ceiling, id.started)
	if previous := db.number(metaUnreported); ceiling == 0 && previous != 0 && previous == epoch-1 {
		id.found = causal.Time(db.number(metaFound))
	}
	start := id.started + causal.Time(db.options.Random.Uint64N(startSpread))
	unsaved := appendNumber(appendNumber(nil, metaNode, uint64(node)), metaEpoch, epoch)
	unsaved = appendNumber(appendNumber(unsaved, metaFound, uint64(id.found)), metaUnreported, epoch)
	id.clock = causal.NewClock(db.options.Now, start, func(ceiling causal.Time) error {
		if err := db.commitMeta(appendNumber(unsaved, metaCeiling, uint64(ceiling))); err != nil {
			return err
		}
		unsaved = nil
		id.ceiling.Store(uint64(ceiling))
		return nil
	})
	now, err := id.clock.Now() // the first reading raises the ceiling
	id.first, id.synced = SyncMark(now), SyncMark(now)
	return err
}

func (db *DB) markClean() error { return db.commitMeta(appendNumber(nil, metaClosed, db.Epoch())) }

// Node returns the store's id, which its dots carry.
func (db *DB) Node() causal.Node { return db.identity.node }

// Epoch returns how often the store has been opened, counting from 1.
func (db *DB) Epoch() uint64 { return db.identity.epoch }

// Clock returns the store's clock, which never issues a time twice.
func (db *DB) Clock() *causal.Clock { return db.identity.clock }

// StartTime returns a time at or after all times issued before the store was opened, and before all issued since.
func (db *DB) StartTime() causal.Time { return db.identity.started }

// SyncMark is a point in the order of a store's commits. Marks count up from a time that was never issued before, so
// one from before a restart, whose commits may be lost, is never taken for a current one.
type SyncMark uint64

// SyncMark returns the current point in the order of commits.
func (db *DB) SyncMark() SyncMark {
	id := &db.identity
	id.mu.Lock()
	defer id.mu.Unlock()
	db.advanceMarks()
	if db.log != nil {
		end, n := db.log.End(), len(id.pending)
		if (n == 0 && end > db.log.Synced()) || (n > 0 && end > id.pending[n-1]) {
			id.pending = append(id.pending, end)
		}
	}
	return id.synced + SyncMark(len(id.pending))
}

// Synced reports whether all commits before m are on disk. It is false for a mark from before the store was opened.
func (db *DB) Synced(m SyncMark) bool {
	id := &db.identity
	id.mu.Lock()
	defer id.mu.Unlock()
	db.advanceMarks()
	return id.first <= m && m <= id.synced
}

func (db *DB) advanceMarks() {
	for id := &db.identity; len(id.pending) > 0 && id.pending[0] <= db.log.Synced(); {
		id.synced, id.pending = id.synced+1, id.pending[1:]
	}
}

// Lineage describes a store's progress. Its peers use it to detect a restore from an older copy of the disk, which has
// lost acknowledged writes and brings back reaped keys.
type Lineage struct {
	Node causal.Node
	// Run differs each time the store is opened.
	Run SyncMark
	// Found is the clock's ceiling when the store was opened, and Ceiling the current one. Ceilings are synced under
	// any policy, so a store that was not restored finds every ceiling that it has reported. Runs that have reported
	// nothing pass Found on, or one start without peers would hide a restore.
	Found, Ceiling causal.Time
}

// Lineage returns the store's current lineage.
func (db *DB) Lineage() Lineage {
	id := &db.identity
	return Lineage{Node: id.node, Run: id.first, Found: id.found, Ceiling: causal.Time(id.ceiling.Load())}
}

// ReportLineage records that a peer is about to learn the lineage of this run.
func (db *DB) ReportLineage() error {
	id := &db.identity
	id.reporting.Do(func() { id.reportErr = db.commitMeta(appendNumber(nil, metaUnreported, 0)) })
	return id.reportErr
}

// PutBack reports whether l is an older copy of a store that was seen before.
func (l Lineage) PutBack(seen Lineage) bool {
	return seen.Node == l.Node && seen.Run != l.Run && seen.Ceiling > l.Found
}
