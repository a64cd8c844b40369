package storage

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Visitor is called with the records of a scan until it returns false. The record is valid during the call.
type Visitor func(key *Key, r Record) bool

// Scan visits the records of some slots, or of all if slots is nil, in order of slot and position from a cursor on. It
// sees each record as of some time during the scan, and holds no lock during a visit.
func (db *DB) Scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) error {
	d := db.data.Load()
	s := scanner{db: db, read: d.readChunk, pin: func(r *row) (Record, error) { return db.Get(&r.key, nil) }}
	for i, p := range d.partitions {
		d.lockBetweenCommits(1 << i)
		used := p.usedIn(space, slots)
		p.Unlock()
		if more, err := s.scan(space, used, from, visit); !more {
			return err
		}
	}
	return nil
}

// InPlace scans the records that are in memory without copying them.
type InPlace struct{ DB *DB }

// Scan is DB.Scan for a few short visits. They hold a latch, and get no trees. A key is valid only during its visit.
func (s InPlace) Scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) error {
	d, more := s.DB.data.Load(), true
	var current Key
	for i := s.DB.partitionOf(from.Slot); i < len(d.partitions) && more; i++ {
		p := d.partitions[i]
		d.lockBetweenCommits(1 << i)
		used := p.usedIn(space, slots)
		p.Unlock()
		for slot := range used.From(from.Slot) {
			start := space.startOf(slot, from)
			d.lockBetweenCommits(1 << i)
			p.table.Ascend(&start, func(key Key, value []byte) bool {
				current = key
				more = len(value) == 0 || visit(&current, Record{Value: value})
				return more
			})
			p.Unlock()
			if !more {
				break
			}
		}
	}
	return s.DB.Flush()
}

// startOf returns where a scan from a cursor starts in a slot.
func (s Space) startOf(slot object.Slot, from object.Cursor) Key {
	start := Key{Group: s.group(slot)}
	if slot == from.Slot {
		start.Hash = uint64(from.At) << (64 - object.PositionBits)
	}
	return start
}

// scanner reads groups in chunks.
type scanner struct {
	db   *DB
	read func(c *chunk, from *Key) error
	pin  func(*row) (Record, error) // for a record with a tree
}

func (s scanner) scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) (more bool, err error) {
	c := chunks.Get().(*chunk)
	defer c.recycle()
	for slot := range slots.From(from.Slot) {
		start := space.startOf(slot, from)
		for next := &start; next != nil; next = c.next {
			c.reset()
			if err := s.read(c, next); err != nil {
				return false, err
			}
			for i := range c.rows {
				if more, err := s.visit(&c.rows[i], visit); !more || err != nil {
					return false, err
				}
			}
		}
	}
	return true, nil
}

func (s scanner) visit(row *row, visit Visitor) (more bool, err error) {
	r := Record{Value: row.value}
	if TreeOf(r.Value) != 0 {
		r, err = s.pin(row)
		defer r.Release()
	}
	if err = cmp.Or(err, s.db.Flush()); err != nil {
		return false, err
	}
	more = len(r.Value) == 0 || visit(&row.key, r)
	if s.db.Failed() { // a page may have been unreadable
		return false, disk.ErrFailed
	}
	return more, nil
}

// readChunk reads the table first and the disk second, so that it cannot miss a record that is evicted meanwhile.
func (d *dataset) readChunk(c *chunk, from *Key) error {
	p := d.partition(SlotOf(from.Group))
	d.lockBetweenCommits(d.db.latchOf(SlotOf(from.Group)))
	p.table.Ascend(from, func(key Key, value []byte) bool {
		key.Name = c.names.Of([]byte(key.Name))
		return c.add(key, detach(value, &c.values))
	})
	cold := d.block(from.Group).cold != nil
	p.Unlock()
	if !cold {
		return nil
	}
	var stored chunk
	err := d.readStored(d.db.disk, &stored, from)
	c.merge(c, &stored)
	return err
}

func (d *dataset) readStored(rows disk.Reader, c *chunk, from *Key) error {
	var corrupt error
	first, end := d.recordRow(nil, from), d.recordRow(nil, &Key{Group: from.Group + 1})
	err := rows.Scan(first, end, func(name, value []byte) bool {
		var key Key
		key, corrupt = decodeKey(c.names.Of(name[prefixLen:]))
		if len(value) > MaxPacked {
			value = bytes.Clone(value)
		}
		return corrupt == nil && c.add(key, detach(value, &c.values))
	})
	if err = cmp.Or(err, corrupt); err != nil {
		err = fmt.Errorf("scan records: %w", err)
		d.db.Fail(err)
	}
	return err
}

// chunk is consecutive records of one group.
type chunk struct {
	rows   []row
	next   *Key // where the next chunk starts; nil at the end of the group
	bytes  int
	names  mem.Strings // they outlive the chunk
	values mem.Arena[byte]
}

// row is a record. An empty value stands for a deleted one.
type row struct {
	key   Key
	value []byte
}

const chunkRows, chunkBytes = 128, 256 << 10

var chunks = sync.Pool{New: func() any { return &chunk{} }}

// add appends a record, or ends the chunk before it and returns false.
func (c *chunk) add(key Key, value []byte) bool {
	if len(c.rows) == chunkRows || c.bytes >= chunkBytes {
		c.next = new(key)
		return false
	}
	c.rows, c.bytes = append(c.rows, row{key, value}), c.bytes+len(value)
	return true
}

// merge makes c the union of two chunks with the same start, as far as both reach. Records of upper hide those of
// lower.
func (c *chunk) merge(upper, lower *chunk) {
	a, b, next := upper.rows, lower.rows, upper.next
	if next == nil || (lower.next != nil && lower.next.Compare(next) < 0) {
		next = lower.next
	}
	c.rows, c.next = make([]row, 0, len(a)+len(b)), next
	for len(a)+len(b) > 0 {
		var r row
		switch {
		case len(a) == 0 || (len(b) > 0 && b[0].key.Compare(&a[0].key) < 0):
			r, b = b[0], b[1:]
		case len(b) > 0 && b[0].key == a[0].key:
			r, a, b = a[0], a[1:], b[1:]
		default:
			r, a = a[0], a[1:]
		}
		if next != nil && r.key.Compare(next) >= 0 {
			return
		}
		c.rows = append(c.rows, r)
	}
}

func (c *chunk) reset() {
	clear(c.rows)
	c.rows, c.next, c.bytes = c.rows[:0], nil, 0
	c.values.Clear()
}

func (c *chunk) recycle() {
	c.reset()
	chunks.Put(c)
}
