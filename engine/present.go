package engine

import (
	"bytes"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// presentCheck is how often is looked whether most keys that the store knows of may be gone.
const presentCheck = 10 * time.Second

// presentLoop keeps the filter of what is present.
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

// buildPresent builds a new filter. It returns false when the store closes or has failed.
func (s *Store) buildPresent() bool { return s.present.Build(s.appliers.Settle, s.addRows) }

// addRows tells the hashes of all keys that have rows, and of cells that the hot cache would have.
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
	n, rest := 0, s.leisure()
	for ok := iter.First(); ok; ok = iter.Next() {
		switch stored := iter.Key(); {
		case bytes.Compare(stored, []byte(row.CellsPrefix)) >= 0:
			if len(stored) > row.CellPrefix && row.Cacheable(object.CellName(stored[row.CellPrefix:])) {
				add(merkle.Hash(row.CellDB, xxh3.Hash(stored[row.CellPrefix-row.GenerationBytes:])))
			}
		case len(stored) >= row.ObjectPrefix && stored[2] == row.TagObject:
			add(merkle.Hash(stored[row.ObjectPrefix-1], xxh3.Hash(stored[row.ObjectPrefix:])))
		}
		if n++; n%leisureRun == 0 && !rest() {
			break
		}
	}
	return iter.Close()
}

// What is not urgent is most often done just after a start, when a node has much else to do. Between so many rows it rests leisureRest times as long as it
// has worked, leisureLongest at most: the process may have been stopped meanwhile, and a store that closes waits for the rest.
const (
	leisureRun     = 1 << 10
	leisureRest    = 4
	leisureLongest = 50 * time.Millisecond
)

// leisure returns a function that rests. It returns false when the store closes.
func (s *Store) leisure() (rest func() bool) {
	began := time.Now()
	return func() bool {
		if s.closing() {
			return false
		}
		time.Sleep(min(leisureRest*time.Since(began), leisureLongest))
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
