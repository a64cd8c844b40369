package archive

import (
	"os"
	"path/filepath"
	"testing"
)

// Nothing is written under the mount point of a volume that has been unmounted.
func TestFolderIsCreatedOnce(t *testing.T) {
	for _, below := range []string{"", "of/kindred"} {
		mount, volume := filepath.Join(t.TempDir(), "mnt"), filepath.Join(t.TempDir(), "volume")
		f := Folder(filepath.Join(mount, below))
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(f.Put(t.Context(), packs+"a", nil))
		must(os.Rename(mount, volume))
		must(os.Mkdir(mount, 0o700))
		if f.Put(t.Context(), segments+"b", nil) == nil {
			t.Fatalf("%q: a file is written without the volume", below)
		}
		must(os.Remove(mount)) // it is empty
		must(os.Rename(volume, mount))
		must(f.Put(t.Context(), segments+"b", nil))
	}
}
