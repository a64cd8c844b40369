package storage

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// ReadAhead holds records that were read from disk together, for later calls of DB.GetAhead. Reading them concurrently
// uses idle processors and the disk's queue. A record that has changed since is ignored: see dataset.saves. The zero
// value is empty. It is not safe for concurrent use.
type ReadAhead struct {
	data  *dataset
	saves uint64
	rows  []aheadRow // in the order of the disk
	bytes atomic.Int64
}

type aheadRow struct {
	key   Key
	value []byte
	read  bool
}

// Reading ahead ends at aheadRows, or at about aheadBytes.
const aheadRows, aheadBytes = 4096, 4 << 20

// HasCold reports whether some records may be on disk only.
func (db *DB) HasCold() bool { return db.data.Load().cache.coldBlocks.Load() > 0 }

// Fill replaces the content with the records of those keys that are on disk only.
func (a *ReadAhead) Fill(db *DB, keys []Key) {
	a.Clear()
	if !db.HasCold() {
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
	compare := func(x, y aheadRow) int { return compareRow(x, &y.key) }
	scanned := len(a.rows) >= minScanned && slices.IsSortedFunc(a.rows, compare)
	slices.SortFunc(a.rows, compare)
	a.rows = slices.CompactFunc(a.rows, func(x, y aheadRow) bool { return x.key == y.key })
	a.bytes.Store(0)
	if scanned && !db.UsesDevice() {
		a.readInOrder()
	} else {
		db.disk.Overlap(len(a.rows), a.read)
	}
}

// If minScanned keys come in the order of the disk, a scan has found them, and they are probably close together.
const minScanned = 16

// readInOrder reads all rows with one iterator, which keeps its blocks from row to row. That is slower for random keys.
func (a *ReadAhead) readInOrder() {
	rows, err := a.data.db.disk.Iterate(nil)
	if a.data.failRead(err) != nil {
		return
	}
	var name []byte
	for i := 0; i < len(a.rows) && err == nil && a.bytes.Load() < aheadBytes; i++ {
		r := &a.rows[i]
		if name = a.data.recordRow(name[:0], &r.key); rows.SeekPrefixGE(name) {
			r.value = mem.Append([]byte{}, rows.Value())
		}
		err = rows.Error()
		r.read = err == nil
		a.bytes.Add(int64(len(r.value)))
	}
	_ = a.data.failRead(cmp.Or(err, rows.Close())) // the functions notice a failed store
}

func compareRow(r aheadRow, key *Key) int { return compareStored(&r.key, key) }

// read reads row i.
func (a *ReadAhead) read(i int) {
	if r := &a.rows[i]; a.bytes.Load() < aheadBytes {
		value, err := a.data.readRecord(&r.key) // the functions notice a failed store
		r.value, r.read = value, err == nil
		a.bytes.Add(int64(len(value)))
	}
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
}

// AnyCold reports whether one of the keys may be on disk only.
func (db *DB) AnyCold(keys []Key) (cold bool) {
	db.byPartition(keys, false, func(d *dataset, p *partition, i int) {
		_, known := d.resident(p, &keys[i])
		cold = cold || !known
	})
	return cold
}

// Preload reads objects' records together, and caches them if there is room.
func (db *DB) Preload(names []object.Key) {
	var ahead ReadAhead
	var keys []Key
	var values mem.Arena[byte]
	for i := 0; i < len(names) && db.HasCold(); i++ {
		keys = append(keys, Objects.Key(names[i]))
	}
	ahead.Fill(db, keys)
	for i := range ahead.rows {
		r, _ := db.GetAhead(&ahead.rows[i].key, &values, &ahead) // an error fails the store
		r.Release()
	}
}
