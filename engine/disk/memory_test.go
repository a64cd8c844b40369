package disk

import (
	"bytes"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestMemory: files have what was written, whether they were synced, closed or both, and however it came.
func TestMemory(t *testing.T) {
	piece := bytes.Repeat([]byte("0123456789"), 1000)
	cases := []struct {
		name          string
		before, after int  // pieces written before a sync and after it
		syncs         bool // else there is none
	}{
		{"/empty.sst", 0, 0, false},
		{"/closed.sst", 7, 0, false},
		{"/synced.sst", 7, 0, true},
		{"/more.sst", 3, 4, true},
		{"/MANIFEST", 3, 4, true},
	}
	m := newMemory()
	for round := range 2 { // the second with buffers of the first
		for _, c := range cases {
			f, err := m.Create(c.name, vfs.WriteCategoryUnspecified)
			if err != nil {
				t.Fatal(err)
			}
			write := func(pieces int) {
				for range pieces { // each a copy: the file system may write over what it was given
					if n, err := f.Write(bytes.Clone(piece)); n != len(piece) || err != nil {
						t.Fatalf("%s: %d bytes were written: %v", c.name, n, err)
					}
				}
			}
			if write(c.before); c.syncs {
				if err := f.Sync(); err != nil {
					t.Fatal(err)
				}
			}
			write(c.after)
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			if f, err = m.Open(c.name); err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(f)
			if want := bytes.Repeat(piece, c.before+c.after); err != nil || !bytes.Equal(got, want) {
				t.Errorf("round %d: %s has %d bytes, want %d: %v", round, c.name, len(got), len(want), err)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestLargeWritesWaitForRoom: a store in memory that is full of what was removed lets compactions catch up, but only
// while there are any.
func TestLargeWritesWaitForRoom(t *testing.T) {
	for _, c := range []struct {
		name              string
		dir               string
		bound             int64
		tables, memtables uint64
		compactions       int64
		patient, want     bool
	}{
		{"room", "", 64 << 20, 30 << 20, 4 << 20, 1, true, false},
		{"none left", "", 64 << 20, 54 << 20, 4 << 20, 1, true, true},
		{"nothing to wait for", "", 64 << 20, 54 << 20, 4 << 20, 0, true, false},
		{"waited for long", "", 64 << 20, 54 << 20, 4 << 20, 1, false, false},
		{"no bound", "", 0, 54 << 20, 4 << 20, 1, true, false},
		{"on disk", "/s", 64 << 20, 54 << 20, 4 << 20, 1, true, false},
		{"much to flush", "/s", 0, 0, 40 << 20, 0, false, true},
	} {
		m := &pebble.Metrics{}
		m.Table.Local.LiveSize, m.MemTable.Size, m.Compact.NumInProgress = c.tables, c.memtables, c.compactions
		d := &Disk{options: Options{Dir: c.dir, MemoryBytes: c.bound}}
		if got := d.pressed(m, c.patient); got != c.want {
			t.Errorf("%s: a large write waits: %v", c.name, got)
		}
	}
}
