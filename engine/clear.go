package engine

import (
	"fmt"
)

// Clear removes every object and leaves no tombstones or contexts. It is only for a store that shares no key with
// another replica, since that replica would bring the key back.
func (s *Store) Clear() error {
	_, err := s.clearIf(func() bool { return true })
	return err
}

// ClearOnly calls Clear if the store is standalone and all keys are in database db, which is negative for any.
// Otherwise it does nothing and reports false.
func (s *Store) ClearOnly(db int) (cleared bool, err error) {
	if !s.Standalone() {
		return false, nil
	}
	return s.clearIf(func() bool { // a peer may have joined during the wait for the shards
		return s.Standalone() && (db < 0 || s.Count(nil, uint8(db)) == s.Keys(nil)-s.Tombstones(nil))
	})
}

func (s *Store) clearIf(may func() bool) (cleared bool, err error) {
	cleared, err = s.clear(may)
	if cleared {
		s.base.Watched.NotifyAll()
		s.base.Observer.NotifyAll()
	}
	return cleared, err
}

func (s *Store) clear(may func() bool) (cleared bool, err error) {
	resume := s.shards.Pause()
	defer resume()
	if s.db.Failed() {
		return false, ErrClosed
	}
	if !may() {
		return false, nil
	}
	s.base.Changes.Add(uint64(max(0, s.Keys(nil))))
	if err := s.db.Clear(); err != nil {
		return false, fmt.Errorf("clear: %w", err)
	}
	s.base.NoteClear()
	s.logClear()
	s.base.Hints.Clear()
	return true, nil
}
