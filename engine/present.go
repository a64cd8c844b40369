package engine

import (
	"bytes"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// presentCheck is the interval at which the presence filter is checked for a rebuild.
const presentCheck = 10 * time.Second

// presentLoop rebuilds the presence filter when needed.
func (s *Store) presentLoop() {
	ticker := time.NewTicker(presentCheck)
	defer ticker.Stop()
	for {
		if s.present.Outgrown() && !s.buildPresent() {
			return
		}
		select {
		case <-ticker.C:
		case <-s.stop:
			return
		}
	}
}

// buildPresent builds a new presence filter. It returns false if the store is closing or has failed.
func (s *Store) buildPresent() bool { return s.present.Build(s.shards.AwaitBatches, s.addRows) }

// addRows calls add with the hash of every stored key and every cacheable cell.
func (s *Store) addRows(add func(hash uint64)) bool {
	err := s.eachHash(add)
	if err != nil {
		s.options.Logger.Error("the keys could not be read", "error", err)
	}
	return err == nil && !s.closing()
}

func (s *Store) eachHash(add func(hash uint64)) error {
	if err := s.disk.Settle(); err != nil {
		return err
	}
	iter, err := s.disk.Iter(nil, []byte(row.LocalPrefix))
	if err != nil {
		return err
	}
	n, pause := 0, s.throttle()
	for ok := iter.First(); ok; ok = iter.Next() {
		switch stored := iter.Key(); {
		case bytes.Compare(stored, []byte(row.CellsPrefix)) >= 0:
			if len(stored) > row.CellPrefix && row.Cacheable(object.CellName(stored[row.CellPrefix:])) {
				add(merkle.Hash(row.CellDB, xxh3.Hash(stored[row.CellPrefix-row.GenerationBytes:])))
			}
		case len(stored) >= row.ObjectPrefix && stored[2] == row.TagObject:
			add(merkle.Hash(stored[row.ObjectPrefix-1], xxh3.Hash(stored[row.ObjectPrefix:])))
		}
		n++
		if n%throttleRows == 0 && !pause() {
			break
		}
	}
	return iter.Close()
}

// Background scans mostly run just after startup, when the node is busy. After every throttleRows rows they pause
// throttleRatio times as long as they worked. The pause is capped at maxThrottlePause, because the process may have
// been suspended in between, and Close waits for the pause to end.
const (
	throttleRows     = 1 << 10
	throttleRatio    = 4
	maxThrottlePause = 50 * time.Millisecond
)

// throttle returns a function that pauses a background scan, and returns false once the store is closing.
func (s *Store) throttle() (pause func() bool) {
	began := time.Now()
	return func() bool {
		if s.closing() {
			return false
		}
		time.Sleep(min(throttleRatio*time.Since(began), maxThrottlePause))
		began = time.Now()
		return true
	}
}

func (s *Store) closing() bool {
	select {
	case <-s.stop:
		return true
	default:
		return false
	}
}
