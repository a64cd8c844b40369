package storage

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/internal/mem"
)

// ReadAhead holds records that were read from disk together, for later calls of DB.GetAhead. Reading them in key order
// opens each table once, and reading them concurrently uses idle processors and the disk's queue. A record that has
// changed since is ignored: see dataset.saves. The zero value is empty. It is not safe for concurrent use.
type ReadAhead struct {
	data   *dataset
	saves  uint64
	rows   []aheadRow // in the order of the disk
	values [maxReaders]mem.Arena[byte]
}

type aheadRow struct {
	key   Key
	value []byte
	read  bool
}

const (
	// A goroutine reads at least readerRows, and there are at most maxReaders.
	readerRows, maxReaders = 12, 8
	// Reading ahead ends at aheadRows, or at about aheadBytes.
	aheadRows, aheadBytes = 4096, 4 << 20
)

// HasCold reports whether some records may be on disk only.
func (db *DB) HasCold() bool { return db.data.Load().cache.coldBlocks.Load() > 0 }

// Fill replaces the content with the records of those keys that are on disk only.
func (a *ReadAhead) Fill(db *DB, keys []Key) {
	a.Clear()
	if len(keys) < 2 || !db.HasCold() {
		return
	}
	a.data = db.data.Load()
	a.saves = a.data.saves.Load()
	db.byPartition(keys[:min(len(keys), aheadRows)], false, func(d *dataset, p *partition, i int) {
		if _, known := d.resident(p, &keys[i]); !known {
			a.rows = append(a.rows, aheadRow{key: keys[i]})
		}
	})
	if len(a.rows) == 0 {
		return
	}
	slices.SortFunc(a.rows, func(x, y aheadRow) int { return compareRow(x, &y.key) })
	a.rows = slices.CompactFunc(a.rows, func(x, y aheadRow) bool { return x.key == y.key })

	var others sync.WaitGroup
	defer others.Wait()
	readers := max(1, min(len(a.rows)/readerRows, maxReaders))
	for i := 1; i < readers; i++ {
		others.Go(func() { a.read(i, readers) })
	}
	a.read(0, readers)
}

func compareRow(r aheadRow, key *Key) int {
	if r.key.Group != key.Group {
		return cmp.Compare(r.key.Group, key.Group)
	}
	return r.key.Compare(key)
}

// read reads one of several equal parts of the rows.
func (a *ReadAhead) read(part, parts int) {
	rows, left := a.rows[len(a.rows)*part/parts:len(a.rows)*(part+1)/parts], aheadBytes/parts
	var name []byte
	nameOf := func(i int) []byte {
		name = a.data.recordRow(name[:0], &rows[i].key)
		return name
	}
	err := a.data.db.disk.GetEach(len(rows), nameOf, func(i int, value []byte) bool {
		if len(value) > MaxPacked {
			value = bytes.Clone(value)
		}
		rows[i].value, rows[i].read = detach(value, &a.values[part]), true
		left -= len(value)
		return left > 0
	})
	_ = a.data.failRead(err) // the functions notice a failed store
}

// get returns the row of a key that is not in the table of d, if it was read and is current. a may be nil.
func (a *ReadAhead) get(d *dataset, key *Key) (value []byte, ok bool) {
	if a == nil || a.data != d || a.saves != d.saves.Load() {
		return nil, false
	}
	i, found := slices.BinarySearchFunc(a.rows, key, compareRow)
	if !found {
		return nil, false
	}
	return a.rows[i].value, a.rows[i].read
}

// Clear forgets all records.
func (a *ReadAhead) Clear() {
	if a.data == nil {
		return
	}
	clear(a.rows)
	a.data, a.rows = nil, a.rows[:0]
	for i := range a.values {
		a.values[i].Clear()
	}
}
