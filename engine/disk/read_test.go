package disk

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// meteredFS counts the bytes that are read from tables.
type meteredFS struct {
	FS
	read atomic.Int64
}

type meteredFile struct {
	File
	read *atomic.Int64
}

func (m *meteredFS) Open(name string, options ...vfs.OpenOption) (File, error) {
	f, err := m.FS.Open(name, options...)
	if err != nil {
		return nil, err
	}
	return meteredFile{f, &m.read}, nil
}

func (f meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	f.read.Add(int64(len(p)))
	return f.File.ReadAt(p, offset)
}

// When the tables have outgrown the block cache, a lookup still reads only one block of each of index and data.
func TestALookupReadsLittleWithoutACache(t *testing.T) {
	const rows, lookups, valueBytes, limit = 100_000, 1000, 100, 24 << 10
	fs := &meteredFS{FS: vfs.NewMem()}
	o := testOptions(t, fs)
	o.BlockCacheLimit = 1
	d := open(t, o)
	defer closeDisk(t, d)
	check(t, ingestOf(d, rows, valueBytes).Commit())

	fs.read.Store(0)
	random := rand.New(rand.NewPCG(1, 2))
	for range lookups {
		if value, err := d.Get(nil, rowKey(nil, random.IntN(rows))); len(value) != valueBytes {
			t.Fatalf("got %d bytes, error %v", len(value), err)
		}
	}
	if read := fs.read.Load() / lookups; read < valueBytes || read > limit {
		t.Errorf("a lookup reads %d bytes, want %d to %d", read, valueBytes, limit)
	}
}
