package storage

import (
	"errors"
	"math"

	"github.com/kindredkv/kindred/engine/disk"
)

// spillIfFull lets a store recover with less memory than it had at its crash. It saves what has been replayed, so that
// it can be evicted. That is a checkpoint which is never completed: later patches may build on earlier entries of the
// log, so another recovery has to start at the same position.
func (q *replayQueue) spillIfFull() error {
	db := q.db
	if limit := db.cacheBytes.Load(); db.Resident()-limit/4 <= max(limit, q.afterSpill) {
		return nil
	}
	q.spilled = true
	c := db.beginCheckpoint()
	err := c.writeData()
	if err == nil {
		err = c.commit()
	}
	c.abort()
	c.evict()
	if q.afterSpill = db.Resident(); errors.Is(err, disk.ErrNoSpace) {
		q.afterSpill, err = math.MaxInt64, nil
	}
	return err
}

// baseOf returns the record that a patch applies to.
func (q *replayQueue) baseOf(d *dataset, key *Key) ([]byte, error) {
	if !q.spilled {
		return d.logged(key), nil
	}
	if value := d.partition(SlotOf(key.Group)).table.Get(key); value != nil {
		return value, nil
	}
	return d.readRecord(key)
}
