package disk

import "sync/atomic"

// SyncMark names a moment in the order of this store's commits. All that a reader saw before it took the mark was
// committed before it. The zero value is no mark.
type SyncMark uint64

// syncMarks tell which commits are on disk: that a row is there to be read says nothing about that.
type syncMarks struct {
	first   SyncMark      // the mark of the store as it was opened; all it held then is on disk
	applied atomic.Uint64 // the mark of the last commit, a number more for each
	synced  atomic.Uint64 // the mark of the last commit that is known to be on disk
}

// startMarks begins with a time that no earlier run has issued. So a mark of an earlier run, whose unsynced commits may
// be lost, is never taken for one of this.
func (d *Disk) startMarks() error {
	now, err := d.clock.Now()
	if err != nil {
		return err
	}
	d.first = SyncMark(now)
	d.applied.Store(uint64(now))
	d.synced.Store(uint64(now))
	return nil
}

// noteApplied counts a commit. commit is held. The log is written in order, so with one commit all before it are on
// disk.
func (d *Disk) noteApplied(synced bool) {
	n := d.applied.Add(1)
	if synced || d.InMemory() {
		d.noteSynced(n)
	}
}

func (d *Disk) noteSynced(through uint64) {
	for {
		have := d.synced.Load()
		if have >= through || d.synced.CompareAndSwap(have, through) {
			return
		}
	}
}

// SyncMark is the mark of now.
func (d *Disk) SyncMark() SyncMark { return SyncMark(d.applied.Load()) }

// Synced reports whether all that was committed before the mark was taken is on disk. It is false for a mark that was
// taken before the store was opened.
func (d *Disk) Synced(m SyncMark) bool { return m >= d.first && uint64(m) <= d.synced.Load() }
