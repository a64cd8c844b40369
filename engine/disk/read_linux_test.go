package disk

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// Each read begins in pages that the one before has cached, and ends in others.
func TestATableReadsTheSameWhateverIsCached(t *testing.T) {
	const size, step = 1 << 20, 10_000
	path, want := filepath.Join(t.TempDir(), "1.sst"), make([]byte, size)
	for i := range want {
		want[i] = byte(rand.Uint32())
	}
	if err := os.WriteFile(path, want, 0o600); err != nil {
		t.Fatal(err)
	}
	var d Disk
	f, err := pebbleFS{FS: vfs.Default, reads: &d.reads}.Open(path, vfs.RandomReadsOption)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		d.Overlap(size/step, func(i int) {
			at, got := i*step, make([]byte, step)
			if n, err := f.ReadAt(got, int64(at)); err != nil || !bytes.Equal(got[:n], want[at:at+step]) {
				t.Errorf("wrong bytes at %d: %v", at, err)
			}
		})
	}
	if n, err := f.ReadAt(make([]byte, step), size-5); n != 5 || !errors.Is(err, io.EOF) {
		t.Errorf("a read past the end returns %d, %v", n, err)
	}
}
