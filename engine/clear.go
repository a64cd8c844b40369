package engine

import (
	"fmt"

	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/summary"
)

// Clear removes every object and leaves no tombstones or contexts. It is only for a store that shares no key with
// another replica, since that replica would bring the key back.
func (s *Store) Clear() error {
	_, err := s.clearIf(func(*summary.Shard) bool { return true })
	return err
}

// ClearOnly calls Clear if all keys are in database db. Otherwise it does nothing and reports false.
func (s *Store) ClearOnly(db uint8) (cleared bool, err error) {
	return s.clearIf(func(shard *summary.Shard) bool { return shard.HasOnly(db) })
}

func (s *Store) clearIf(may func(*summary.Shard) bool) (cleared bool, err error) {
	cleared, err = s.clear(may)
	if cleared {
		s.watched.TellAll()
		s.observer.TellAll()
	}
	return cleared, err
}

func (s *Store) clear(may func(*summary.Shard) bool) (cleared bool, err error) {
	resume := s.shards.Pause()
	defer resume()
	if s.disk.Failed() {
		return false, ErrClosed
	}
	for _, b := range s.shards.Batches() {
		if !may(&b.Summaries) {
			return false, nil
		}
	}
	for _, b := range s.shards.Batches() {
		if err := b.Clear(); err != nil {
			err = fmt.Errorf("clear: %w", err)
			s.disk.Fail(err)
			return false, err
		}
	}
	// Clear the expiry index last: an index row may outlive its object, but no object may lose its index row.
	start, end := row.LocalRange(row.TagDue)
	b := s.disk.NewBatch()
	defer b.Close()
	err = b.DeleteRange(start, end)
	if err == nil {
		err = s.disk.ApplySynced(b)
	}
	if err != nil {
		err = fmt.Errorf("clear: %w", err)
		s.disk.Fail(err)
		return false, err
	}
	s.logClear()
	s.generations.Void()
	s.cache.Clear()
	s.present.Clear()
	s.expiring.Clear()
	s.hints.Clear()
	s.memory.Empty()
	s.disk.NoteEmptied()
	// Disk space is reclaimed only once the deletions are flushed.
	if err := s.disk.FlushSoon(); err != nil {
		return false, fmt.Errorf("clear: %w", err)
	}
	return true, nil
}
