package storage

import (
	"bytes"

	"github.com/dgraph-io/ristretto/v2/z"
)

// filter is a Bloom filter of a block's records that are on disk only, so that looking up an absent key rarely needs
// Pebble. A nil filter has no records.
type filter struct {
	bits  z.Bloom
	built bool  // otherwise any key may be on disk
	room  int64 // how many more records it takes before it is rebuilt
}

const (
	// A filter starts with at least filterBits for each key of its block, and is rebuilt at fullBits for each record in
	// it, where about 6 % of absent keys pass.
	filterBits, fullBits, filterHashes = 8, 6, 4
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

// add adds a record, and reports whether that has filled the filter.
func (f *filter) add(hash uint64) (filled bool) {
	if !f.built || f.bits.Has(hash) {
		return false
	}
	f.bits.Add(hash)
	f.room--
	return f.room == 0
}

func (d *dataset) newFilter(id Group) *filter {
	if d.cache.filterBytes >= d.cacheLimit()/filterShare {
		d.cache.unfiltered = append(d.cache.unfiltered, id)
		return &filter{}
	}
	f := &filter{built: true, bits: *z.NewBloomFilter(float64(max(d.block(id).keys(), 1)*filterBits), filterHashes)}
	f.room = f.size() * 8 / fullBits
	return f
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
		d.setFilter(b, d.newFilter(id))
	}
	if filled := b.cold.add(hash); filled {
		d.cache.stale = append(d.cache.stale, id)
	}
	if w := d.cache.warming; w != nil && w.next.Group/blockGroups == id/blockGroups {
		w.addCold(d, hash)
	}
}

// warming is a scan of a block's rows. It loads them while the cache has room, and builds a new filter of the others.
// After a start, this is how the data returns to memory.
type warming struct {
	next Key
	cold *filter
}

func (w *warming) addCold(d *dataset, hash uint64) {
	if w.cold == nil {
		w.cold = d.newFilter(w.next.Group)
	}
	if filled := w.cold.add(hash); filled {
		d.cache.stale = append(d.cache.stale, w.next.Group)
	}
}

// warm scans one chunk of a stale block, and reports whether there may be more.
func (d *dataset) warm() bool {
	state := &d.cache
	if state.warming == nil {
		// The margin keeps a block from being scanned for a filter that it is refused again.
		if n := len(state.unfiltered); n > 0 && len(state.stale) == 0 &&
			state.filterBytes < d.db.cacheBytes.Load()/filterShare*3/4 {
			state.stale, state.unfiltered = append(state.stale, state.unfiltered[n-1]), state.unfiltered[:n-1]
		}
		if len(state.stale) == 0 {
			return false
		}
		state.warming, state.stale = &warming{next: Key{Group: state.stale[0] &^ (blockGroups - 1)}}, state.stale[1:]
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
