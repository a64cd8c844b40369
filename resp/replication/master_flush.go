package replication

import (
	"context"
	"math"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// A cluster flushes with one delete per key, and a concurrent write may survive. So the mirror leaves out the changes
// of a database between the two markers of a flush. At the second it has the replica flush, and a scan then marks the
// surviving keys as stale. As with a snapshot, what the scan misses is in the records that follow.

var (
	flushAll = encodeCommand([]byte("FLUSHALL"))
	flushDB  = encodeCommand([]byte("FLUSHDB"))
)

// allDatabases stands for the database of FLUSHALL.
const allDatabases = -1

// flushMarkerOf returns the marker that a record is, if any.
func flushMarkerOf(r *queued) (marker keyspace.FlushMarker, ok bool) {
	if r.Kind != changelog.Message || len(r.Changes) != 1 {
		return marker, false
	}
	return keyspace.ParseFlushMarker(r.Changes[0].Effect)
}

// flushing reports whether a stored database is between the markers of a flush.
func (m *mirror) flushing(db uint8) bool {
	for _, flushed := range m.flushes {
		if flushed == allDatabases || flushed == int(db) {
			return true
		}
	}
	return false
}

// passMarker begins or ends a flush. One that began before the stream has reached the replica as deletes.
func (m *mirror) passMarker(marker keyspace.FlushMarker, to sink) {
	if !marker.End {
		m.flushes[marker.ID] = marker.DB
		return
	}
	if _, begun := m.flushes[marker.ID]; !begun {
		return
	}
	delete(m.flushes, marker.ID)
	m.unscanned[marker.DB] = struct{}{}
	if marker.DB == allDatabases {
		m.held = versions{}
		to.command(flushAll)
		return
	}
	m.held.forget(uint8(marker.DB))
	to.change(&changelog.Change{Key: object.Key{DB: uint8(marker.DB)}, Effect: flushDB})
}

// survived takes keys that a scan has found after a flush.
func (m *mirror) survived(db uint8, names []string) {
	for _, name := range names {
		m.invalidate(object.Key{DB: db, Name: name}, math.MaxInt64)
	}
}

// scanFlushed finds the keys of the databases that the replica has flushed, and reports whether it could. Only the
// goroutine that sends changes unscanned, so that reads it without the lock.
func (s *stream) scanFlushed(ctx context.Context) (ok bool) {
	for flushed := range s.mirror.unscanned {
		for shown := range s.out.databases {
			db := s.out.mapping.Stored(uint8(shown))
			if flushed != allDatabases && flushed != int(db) {
				continue
			}
			if err := s.scanSurvivors(ctx, db); err != nil {
				if ctx.Err() == nil {
					s.warn(err)
				}
				return false
			}
		}
		s.mirrorMu.Lock()
		delete(s.mirror.unscanned, flushed)
		s.mirrorMu.Unlock()
		s.pollSoon.raise()
	}
	return true
}

func (s *stream) scanSurvivors(ctx context.Context, db uint8) error {
	scan := keyspace.ScanRequest{DB: db, Count: readBatch, Quorum: strict}
	for {
		found, err := s.h.Cluster.Scan(ctx, scan)
		if err != nil {
			return err
		}
		s.mirrorMu.Lock()
		s.mirror.survived(db, found.Keys)
		s.mirrorMu.Unlock()
		scan.Cursor = found.Next
		if scan.Cursor == 0 || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}
