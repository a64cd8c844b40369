package storage

import (
	"bytes"
	"math/bits"

	"github.com/dgraph-io/ristretto/v2/z"
)

// filter is a Bloom filter of a block's records that are on disk only, so that looking up an absent key rarely needs
// Pebble. A nil filter has no records.
type filter struct {
	bits  z.Bloom
	built bool  // otherwise any key may be on disk
	added int64 // records, including those that were deleted since
}

const (
	// A filter starts with at least filterBits for each key of its block, and is rebuilt at fullBits for each record in
	// it, where about 6 % of absent keys pass.
	filterBits, fullBits, filterHashes = 8, 6, 4
	// minFilterBytes is the least that z.Bloom allocates.
	minFilterBytes = 64
	// filterShare limits all filters to a share of the cache.
	filterShare = 3
)

func (f *filter) mayHave(hash uint64) bool { return f != nil && (!f.built || f.bits.Has(hash)) }

func (f *filter) size() int64 {
	if f == nil || !f.built {
		return 0
	}
	return int64(f.bits.TotalSize())
}

var filterHeader = int64(new(z.Bloom).TotalSize())

func (f *filter) capacity() int64 { return (f.size() - filterHeader) * 8 / fullBits }

// add adds a record, and reports whether that has filled the filter.
func (f *filter) add(hash uint64) (filled bool) {
	if !f.built || !f.bits.AddIfNotHas(hash) {
		return false
	}
	f.added++
	return f.added == f.capacity()
}

// filterSize returns the size of a new filter of a block, and whether it fits in place of the current one.
func (d *dataset) filterSize(b *groupBlock) (size int64, fits bool) {
	size = 1<<bits.Len64(uint64(max(b.keys()*filterBits/8, minFilterBytes)-1)) + filterHeader
	return size, d.cache.filterBytes-b.cold.size()+size <= d.cacheLimit()/filterShare
}

func (d *dataset) newFilter(b *groupBlock) *filter {
	if _, fits := d.filterSize(b); !fits {
		return &filter{}
	}
	return &filter{built: true, bits: *z.NewBloomFilter(float64(max(b.keys(), 1)*filterBits), filterHashes)}
}

func (d *dataset) setFilter(b *groupBlock, f *filter) {
	if f != nil {
		d.cache.coldBlocks.Add(1)
	}
	if b.cold != nil {
		d.cache.coldBlocks.Add(-1)
	}
	d.cache.filterBytes += f.size() - b.cold.size()
	d.pool.Resident.Add(f.size() - b.cold.size())
	b.cold = f
}

// addCold notes that a record was evicted.
func (d *dataset) addCold(id Group, hash uint64) {
	b := d.block(id)
	if b.cold == nil {
		d.setFilter(b, d.newFilter(b))
	}
	if filled := b.cold.add(hash); filled {
		d.cache.review.Store(true)
	}
	if w := d.cache.warming; w != nil && w.next.Group/blockGroups == id/blockGroups {
		w.addCold(d, hash)
	}
}

// dropFilters drops filters down to their share, once they have twice that. The cache of a busy node keeps shrinking by
// up to half, and growing again.
func (d *dataset) dropFilters() {
	if d.cache.filterBytes <= 2*d.cacheLimit()/filterShare {
		return
	}
	for id := Group(0); id < Groups && d.cache.filterBytes > d.cacheLimit()/filterShare; id += blockGroups {
		p := d.partition(SlotOf(id))
		p.Lock()
		if b := d.block(id); b != nil && b.cold != nil {
			d.setFilter(b, &filter{})
		}
		p.handOver()
	}
}

// reviewFilters has warming look at all blocks, because keys may have been deleted, or the cache has grown.
func (db *DB) reviewFilters() {
	db.data.Load().cache.review.Store(true)
	signal(db.maintain)
}

// needsWarming reports whether a block's filter is missing although there is room for it or for records, or is full,
// mostly of deleted keys, or far too large.
func (d *dataset) needsWarming(id Group) bool {
	p := d.partition(SlotOf(id))
	p.Lock()
	defer p.handOver()
	b := d.block(id)
	if b == nil || b.cold == nil {
		return false
	}
	size, fits := d.filterSize(b)
	if !b.cold.built {
		return fits || !d.shortOfMemory()
	}
	return b.cold.added >= b.cold.capacity() || b.cold.added > 2*b.keys() || b.cold.size() > 2*size
}

// warming is a scan of a block's rows. It loads them while the cache has room, and builds a new filter of the others.
// After a start, this is how the data returns to memory.
type warming struct {
	next Key
	cold *filter
}

func (w *warming) addCold(d *dataset, hash uint64) {
	if w.cold == nil {
		w.cold = d.newFilter(d.block(w.next.Group))
	}
	w.cold.add(hash) // only new keys can fill it, and a review follows their checkpoint
}

// warm scans one chunk of a block that needs it, and reports whether there may be more.
func (d *dataset) warm() bool {
	state := &d.cache
	if state.review.Swap(false) {
		state.unreviewed = 2 * len(d.blocks) // the second round uses the room that the first has freed
	}
	for ; state.warming == nil; state.block = (state.block + blockGroups) % Groups {
		if state.unreviewed == 0 || state.coldBlocks.Load() == 0 {
			return false
		}
		state.unreviewed--
		if d.needsWarming(state.block) {
			state.warming = &warming{next: Key{Group: state.block}}
		}
	}
	w, c, saves := state.warming, &state.chunk, d.saves.Load()
	defer c.reset()
	if err := d.readBlock(c, &w.next); err != nil {
		return false // the store has failed
	}

	p := d.partition(SlotOf(w.next.Group))
	p.Lock()
	defer p.Unlock()
	if saves != d.saves.Load() {
		return true
	}
	loads := !d.shortOfMemory()
	for i := range c.rows {
		switch r := &c.rows[i]; {
		case p.table.Get(&r.key) != nil:
		case loads, FlagsOf(r.value)&Tombstone != 0 && d.keepsTombstones(p):
			d.cacheRecord(p, &r.key, r.value)
		default:
			w.addCold(d, r.key.Hash)
		}
	}
	if hasRoom := w.cold == nil || w.cold.built; c.next != nil && hasRoom { // for records or for a filter
		w.next = *c.next
	} else {
		d.setFilter(d.block(w.next.Group), w.cold)
		state.warming = nil
	}
	return true
}

// readBlock fills a chunk with the rows of a block, from a key on.
func (d *dataset) readBlock(c *chunk, from *Key) error {
	stored := storedRows{data: d, end: (from.Group/blockGroups + 1) * blockGroups}
	c.limit = warmRows
	for stored.seek(diskVersion{rows: d.db.disk}, from); stored.valid; stored.next() {
		value := stored.row.value
		if len(value) > MaxPacked {
			value = bytes.Clone(value)
		}
		if !c.add(stored.row.key, value) {
			break
		}
	}
	return stored.close()
}

// warmRows is the number of rows that share a seek and a hold of the latch.
const warmRows = 512
