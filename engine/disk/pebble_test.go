package disk

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kindredkv/kindred/engine/row"
)

// A flush makes tables of their own for objects, cells and rows about the store, and writes them in large pieces.
func TestTablesOfAFlush(t *testing.T) {
	var writes atomic.Int64
	d := open(t, testOptions(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
			writes.Add(1)
		}
		return nil
	}))))
	defer closeDisk(t, d)
	const rows, each = 256, 1 << 10
	for i := range byte(rows - 1) {
		put(t, d, string([]byte{0, i}), strings.Repeat("x", each))
	}
	put(t, d, row.CellsPrefix+"cell", "x")
	flushed := d.Flush()
	levels, err := d.db.SSTables()
	if err = errors.Join(flushed, err); err != nil {
		t.Fatal(err)
	}
	if tables, most := len(levels[0]), int64(rows*each/tablePiece+3); tables != 3 || writes.Load() > most {
		t.Errorf("%d tables in %d writes, want 3 in %d at most", tables, writes.Load(), most)
	}
}
