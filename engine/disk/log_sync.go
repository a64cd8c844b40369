package disk

import "time"

// SyncPolicy determines when an acknowledged write is durable, like Redis's appendfsync.
type SyncPolicy int32

const (
	// SyncEverySecond syncs once a second, so a power loss costs about the last second of writes.
	SyncEverySecond SyncPolicy = iota
	// SyncAlways syncs before acknowledging. Concurrent writes share one sync.
	SyncAlways
	// SyncNever syncs only for a checkpoint and when a segment is full.
	SyncNever
)

// SetSync changes the sync policy.
func (l *Log) SetSync(p SyncPolicy) {
	l.policy.Store(int32(p))
	notify(l.syncDue)
}

// SyncsEach reports whether Flush syncs.
func (l *Log) SyncsEach() bool { return SyncPolicy(l.policy.Load()) == SyncAlways }

// Synced returns the position up to which the log is durable.
func (l *Log) Synced() Position { return Position(l.synced.Load()) }

// Sync returns once all entries appended before the call are durable.
func (l *Log) Sync() error {
	end := l.End()
	if l.Synced() >= end {
		return l.disk.outcome(nil)
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.Synced() >= end {
		return l.disk.outcome(nil)
	}
	if err := l.write(l.End()); err != nil {
		return err
	}
	if err := l.zeroAhead(); err != nil {
		return err
	}
	return l.syncLocked()
}

// syncSegments makes all written frames durable, including empty ones.
func (l *Log) syncSegments() error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	return l.syncLocked()
}

// syncLocked syncs all open segments, and closes all but the active one.
func (l *Log) syncLocked() error {
	if err := l.err(); err != nil {
		return err
	}
	segments, written := l.writtenSegments()
	for i, s := range segments {
		if s.file == nil {
			continue
		}
		l.syncing.start()
		err := s.file.SyncData()
		l.syncing.stop()
		if err == nil && i < len(segments)-1 {
			err = s.close()
		}
		if err = l.disk.outcome(err); err != nil {
			return err
		}
		s.durable.Store(true)
	}
	l.lastSync.Store(l.disk.options.Now().UnixMilli())
	l.synced.Store(uint64(written))
	return nil
}

// recordSync writes an empty frame if no frame records the last sync yet. It lets recovery tell damage to the last
// entries from a torn write.
func (l *Log) recordSync() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if l.recorded == l.Synced() {
		return nil
	}
	return l.writeFrame(newFrame(0))
}

// syncLoop syncs a second after a write. It has no timer while the log is idle. Errors fail the store, which ends it.
func (l *Log) syncLoop() {
	for l.disk.await(l.syncDue) && l.disk.sleep(time.Second) {
		if SyncPolicy(l.policy.Load()) != SyncNever {
			_ = l.Sync()
		}
		_ = l.recordSync()
	}
}
