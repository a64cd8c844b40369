package disk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestBlockCacheSize(t *testing.T) {
	for _, c := range []struct{ limit, needed, want int64 }{
		{16, 0, 2}, {16, 8, 10}, {16, 100, 16}, {2048, 0, 32}, {2048, 400, 500},
	} {
		if got := blockCacheSize(c.limit<<20, c.needed<<20); got != c.want<<20 {
			t.Errorf("%+v MiB: got %d bytes", c, got)
		}
	}
}

// The values of ingestOf compress well, so the size of the files would be a poor guide.
func TestTheEstimateOfIndexesAndFiltersIsClose(t *testing.T) {
	for _, valueBytes := range []int{10, 120, 1000, 5000, 50_000} {
		d := open(t, testOptions(t, vfs.NewMem()))
		for range 2 { // the second ingestion is above the lowest level, and so has filters that count
			check(t, ingestOf(d, 8<<20/(valueBytes+30), valueBytes).Commit())
		}
		compare := func() {
			levels, err := d.db.SSTables(pebble.WithProperties())
			check(t, err)
			var exact int64
			for level, tables := range levels {
				for _, table := range tables {
					if exact += int64(table.Properties.IndexSize); level < len(levels)-1 {
						exact += int64(table.Properties.FilterSize)
					}
				}
			}
			if got := indexAndFilterBytes(levels); got < exact*4/5 || got > exact*3/2 {
				t.Errorf("values of %d bytes: estimated %d bytes, but they take %d", valueBytes, got, exact)
			}
		}
		compare()
		check(t, d.Compact(t.Context(), gapAfterRow))
		compare()
		closeDisk(t, d)
	}
}

func TestTheBlockCacheFollowsTheTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit, rows = 1 << 20, 40_000
		o := testOptions(t, vfs.NewMem())
		o.BlockCacheLimit = limit
		d := open(t, o)
		defer func() { closeDisk(t, d) }()
		expect := func(when string, least, most int64) {
			t.Helper()
			time.Sleep(3 * time.Second) // fake time
			check(t, d.Scan(nil, nil, func(_, _ []byte) bool { return true }))
			size, filled := d.BlockCacheBytes(), d.db.Metrics().BlockCache.Size
			if size < least || size > most || filled > size+8*indexBlockBytes { // each shard may have a block more
				t.Errorf("%s: %d bytes, filled to %d; want %d to %d", when, size, filled, least, most)
			}
		}
		expect("empty", limit/minCacheShare, limit/minCacheShare)
		check(t, ingestOf(d, rows, 1000).Commit())
		expect("with 40 MB", 350<<10, 550<<10)
		closeDisk(t, d)
		d = open(t, o)
		expect("opened again", 350<<10, 550<<10)
		d.SetBlockCacheLimit(200 << 10)
		expect("with a lower limit", 200<<10, 200<<10)
		d.SetBlockCacheLimit(100 * limit)
		expect("with a higher limit", 350<<10, 550<<10)

		all := d.NewIngest()
		all.DeleteRange([]byte{0}, []byte{0xff})
		check(t, all.Commit())
		check(t, d.Compact(t.Context(), gapAfterRow))
		expect("emptied", limit/minCacheShare, limit/minCacheShare)
	})
}
