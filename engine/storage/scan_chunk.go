package storage

import (
	"slices"

	"github.com/kindredkv/kindred/internal/mem"
)

// row is a record. An empty value stands for a deleted one.
type row struct {
	key   Key
	value []byte
}

// chunk is copies of consecutive records.
type chunk struct {
	rows   []row
	limit  int  // of rows
	next   *Key // where the next chunk starts; nil at the end of the group or block
	bytes  int
	names  mem.Strings // they outlive the chunk
	values mem.Arena[byte]

	filter  Filter // may be nil
	skipped int    // they count towards the limit
	stopped bool
}

// Many scans end after a few records, so their chunks start at minChunkRows and then double.
const minChunkRows, chunkRows, chunkBytes = 16, 128, 256 << 10

// add appends a record, or ends the chunk before it and returns false. A value above MaxPacked must be immutable.
func (c *chunk) add(key Key, value []byte) bool {
	full := len(c.rows)+c.skipped == c.limit || c.bytes >= chunkBytes
	if c.filter != nil && !full && len(value) > 0 {
		if v := c.filter(key, FlagsOf(value)); v != Visit {
			c.skipped, c.stopped = c.skipped+1, v == Stop
			return !c.stopped
		}
	}
	key.Name = c.names.Of([]byte(key.Name))
	if full {
		c.next = new(key)
		return false
	}
	c.rows, c.bytes = append(c.rows, row{key, detach(value, &c.values)}), c.bytes+len(value)
	return true
}

// reaches reports whether a key of the group is before the end of the chunk.
func (c *chunk) reaches(key *Key) bool { return c.next == nil || key.Compare(c.next) < 0 }

// overlay merges a chunk with the same start into c, as far as both reach. Its records hide those of c.
func (c *chunk) overlay(upper *chunk) {
	if len(upper.rows) == 0 {
		return
	}
	if upper.next != nil && c.reaches(upper.next) {
		c.next = upper.next
	}
	c.rows = slices.DeleteFunc(slices.Insert(c.rows, 0, upper.rows...), func(r row) bool { return !c.reaches(&r.key) })
	slices.SortStableFunc(c.rows, func(a, b row) int { return a.key.Compare(&b.key) })
	c.rows = slices.CompactFunc(c.rows, func(a, b row) bool { return a.key == b.key })
}

func (c *chunk) reset() {
	clear(c.rows)
	c.rows, c.next, c.bytes = c.rows[:0], nil, 0
	c.filter, c.skipped, c.stopped = nil, 0, false
	c.values.Clear()
}
