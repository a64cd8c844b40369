package disk

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Position is the number of bytes of entries appended to the log since the store was created.
type Position uint64

// Log is the write-ahead log. It is safe for concurrent use.
//
// An entry passes three stages, each under its own mutex so that no stage waits for a later one:
//
//	Append: in the buffer  ->  Flush: written to the active segment  ->  Sync: durable
//	        End            >=         written                        >=        Synced
//
// One background goroutine syncs periodically, and another creates and deletes segments. The lock order is syncMu,
// writeMu, buffer.mu.
type Log struct {
	disk         *Disk
	recovered    Position   // End at Open
	segmentBytes int64      // the size at which the active segment is replaced
	salts        *rand.Rand // used only by the goroutine that creates segments
	policy       atomic.Int32
	closed       atomic.Bool

	buffer                     logBuffer
	written, synced, truncated atomic.Uint64 // Positions

	writeMu  sync.Mutex // guards the fields below and writes to the active segment
	segments []*segment // oldest first; the last is the active one
	spare    *segment   // the next active segment; nil while it is being created
	frames   [][]byte   // reused by write
	recorded Position   // the synced position in the last frame

	syncMu sync.Mutex // guards syncing and closing segments, and the fields below
	// The step of the log that was synced last, its syncs, and those of the one before: see zeroAhead.
	syncedStep               Position
	stepSyncs, lastStepSyncs int

	syncDue, maintenanceDue, lost chan struct{}

	fileBytes, lastSync  atomic.Int64 // lastSync is in Unix milliseconds
	stalls, longestFlush atomic.Uint64
	writing, syncing     stopwatch
}

// Append copies an entry to the end of the log, and returns the position after it. It neither does nor waits for I/O.
func (l *Log) Append(entry []byte) Position { return l.buffer.append(entry, true) }

// AppendUnforced is Append for an entry that Flush need not sync, because it is durable otherwise or Sync will follow.
func (l *Log) AppendUnforced(entry []byte) Position { return l.buffer.append(entry, false) }

// End returns the position after the last appended entry.
func (l *Log) End() Position { return Position(l.buffer.end.Load()) }

// Unflushed reports whether entries have yet to be written.
func (l *Log) Unflushed() bool { return Position(l.written.Load()) < l.End() }

// Flush returns once all entries appended before the call survive the death of the process. Under SyncAlways the forced
// ones also survive a power loss. Concurrent calls share writes and syncs. It returns ErrFailed if the store has
// failed.
func (l *Log) Flush() error { return l.FlushFor(Position(l.buffer.forced.Load())) }

// FlushFor is Flush for a caller that depends on no forced entry after a position.
func (l *Log) FlushFor(forced Position) error {
	if l.SyncsEach() && l.Synced() < forced {
		return l.Sync()
	}
	end := l.buffer.end.Load()
	if l.written.Load() >= end {
		return l.disk.outcome(nil)
	}
	began := time.Now()
	err := l.write(Position(end))
	l.noteFlush(time.Since(began))
	return err
}

// write writes the buffer, unless the log is already written up to a position.
func (l *Log) write(through Position) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if Position(l.written.Load()) >= through {
		return l.disk.outcome(nil)
	}
	l.frames = l.buffer.take(l.frames)
	for _, frame := range l.frames {
		if l.active().size >= l.segmentBytes {
			l.rotate()
		}
		_ = l.writeFrame(frame) // errors are sticky
	}
	clear(l.frames)
	notify(l.syncDue)
	return l.err()
}

// writeFrame writes a frame to the active segment and releases it. writeMu must be held.
func (l *Log) writeFrame(frame []byte) error {
	defer releaseFrame(frame)
	if err := l.err(); err != nil {
		return err
	}
	s := l.active()
	l.recorded = l.Synced()
	sealFrame(frame, s.salt, Position(l.written.Load()), l.recorded)
	l.writing.start()
	_, err := s.file.Write(frame)
	l.writing.stop()
	if err = l.disk.outcome(err); err != nil {
		return err
	}
	overwritten := min(s.zeros, int64(len(frame)))
	s.size, s.zeros = s.size+int64(len(frame)), s.zeros-overwritten
	l.fileBytes.Add(int64(len(frame)) - overwritten)
	l.written.Add(uint64(len(frame) - frameHeaderBytes))
	return nil
}

// err returns the reason why the log cannot be written, if any.
func (l *Log) err() error {
	if l.closed.Load() && !l.disk.Failed() {
		return ErrClosed
	}
	return l.disk.outcome(nil)
}

// close syncs and closes the log. The background goroutines must have ended.
func (l *Log) close() (err error) {
	if !l.disk.Failed() {
		err = errors.Join(l.Sync(), l.maintain(), l.recordSync(), l.syncSegments())
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.closed.Store(true)
	for _, s := range l.segments {
		err = errors.Join(err, s.close())
	}
	if l.spare != nil {
		err = errors.Join(err, l.spare.close())
	}
	return err
}

// StoreMax sets v to n if n is greater.
func StoreMax(v *atomic.Uint64, n uint64) {
	for {
		if old := v.Load(); old >= n || v.CompareAndSwap(old, n) {
			return
		}
	}
}
