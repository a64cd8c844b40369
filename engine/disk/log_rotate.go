package disk

import "slices"

const (
	// maxSegmentBytes is the size at which a segment is full, except on small disks.
	maxSegmentBytes = 16 << 20
	// minSegmentBytes is the size below which a segment is not worth replacing, even if all its entries are obsolete.
	minSegmentBytes = 64 << 10
)

// segmentBytesFor returns the size of a full segment on a disk with the given headroom.
func segmentBytesFor(headroom int64) int64 {
	if headroom == 0 {
		return maxSegmentBytes
	}
	return min(max(headroom/8, minSegmentBytes), maxSegmentBytes)
}

// Truncate declares that no later OpenLog starts before a position. Obsolete segments are deleted in the background.
func (l *Log) Truncate(before Position) {
	StoreMax(&l.truncated, uint64(before))
	notify(l.maintenanceDue)
}

// active returns the segment that is being written. writeMu must be held.
func (l *Log) active() *segment { return l.segments[len(l.segments)-1] }

// writtenSegments returns the segments, and the position up to which they are written.
func (l *Log) writtenSegments() ([]*segment, Position) {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	return l.segments, Position(l.written.Load())
}

// rotate makes the spare segment the active one. If it is not ready, the active segment keeps growing. The caller must
// hold writeMu, and write a frame before releasing it.
func (l *Log) rotate() {
	if l.spare == nil {
		return
	}
	l.spare.start = Position(l.written.Load())
	l.segments, l.spare = append(l.segments, l.spare), nil
	notify(l.maintenanceDue)
}

func (l *Log) maintenanceLoop() {
	for l.disk.await(l.maintenanceDue) {
		_ = l.disk.outcome(l.maintain())
	}
}

// maintain creates the spare segment, and deletes obsolete ones. Calls must not overlap.
func (l *Log) maintain() error {
	for _, step := range []func() error{
		l.findLost, l.createSpare, l.rotateIfDue, l.removeObsolete, l.createSpare,
	} {
		if l.disk.directory.check() != nil { // the active segment keeps growing until the next checkpoint
			return nil
		}
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) createSpare() error {
	l.writeMu.Lock()
	spare, number := l.spare, l.active().number+1
	l.writeMu.Unlock()
	if spare != nil {
		return nil
	}
	spare, err := l.createSegment(number, false)
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.spare = spare
	return err
}

// rotateIfDue replaces the active segment if it is lost, or if all its entries are truncated, so that an idle store
// has a small log.
func (l *Log) rotateIfDue() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	s := l.active()
	if obsolete := l.truncated.Load() >= l.written.Load() && s.size+s.zeros >= minSegmentBytes; !obsolete && !s.lost {
		return nil
	}
	l.rotate()
	return l.writeFrame(newFrame(0))
}

// removeObsolete syncs and closes complete segments, and deletes those whose entries are all truncated. The sync comes
// first because recovery needs a durable frame at or before the position that it starts from.
func (l *Log) removeObsolete() error {
	segments, _ := l.writtenSegments()
	if !segments[len(segments)-1].durable.Load() {
		if err := l.syncSegments(); err != nil {
			return err
		}
	}
	for ; len(segments) > 1 && segments[1].start <= Position(l.truncated.Load()); segments = segments[1:] {
		path := l.segmentPath(segments[0])
		if err := l.disk.options.FS.Remove(path); segments[0].lost {
			l.disk.options.Logger.Warn("the data of the deleted or overwritten segment is saved", "file", path)
		} else if err != nil {
			l.disk.options.Logger.Warn("a log segment could not be removed", "error", err)
		}
		l.fileBytes.Add(-segments[0].size - segments[0].zeros)
		l.writeMu.Lock()
		l.segments = l.segments[1:]
		l.writeMu.Unlock()
	}
	if slices.ContainsFunc(segments, func(s *segment) bool { return s.lost }) {
		notify(l.lost)
	}
	return nil
}

func (l *Log) segmentPath(s *segment) string { return l.disk.path(segmentName(s.number)) }
