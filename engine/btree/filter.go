package btree

import "github.com/zeebo/xxh3"

// filter is a Bloom filter of the keys of one leaf. It is plain bytes so that it can share an allocation, since there
// may be one for every leaf of a store.
type filter []byte

// A filter has a byte for each key, and filterSpare for later ones. Two to three percent of absent keys pass it.
const filterSpare, filterHashes = 16, 4

// filterBuffer has room for any filter.
type filterBuffer [maxEntries]byte

// filterOf returns the filter of a leaf, in a buffer of zeros.
func filterOf(buf *filterBuffer, leaf *page) filter {
	f := filter(buf[:min(len(leaf.slots)+filterSpare, len(buf))])
	for i := range leaf.slots {
		f.add(leaf.key(i))
	}
	return f
}

func (f filter) bits(key string) (bits [filterHashes]int) {
	hash := xxh3.HashString(key)
	for i := range bits {
		bits[i] = int(uint16(hash>>(16*i))) * 8 * len(f) >> 16
	}
	return bits
}

func (f filter) add(key string) {
	for _, bit := range f.bits(key) {
		f[bit/8] |= 1 << (bit % 8)
	}
}

func (f filter) mayHave(key string) bool {
	for _, bit := range f.bits(key) {
		if f[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}
