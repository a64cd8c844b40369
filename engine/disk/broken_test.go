package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

func TestBrokenMarkIsCheckedAgain(t *testing.T) {
	const byFormat1 = "the store is broken: read: corrupt row: unknown format"
	intact := row.Append(nil, 1, &object.Object{})
	for _, c := range []struct {
		name, mark string
		row        []byte
		opens      bool
	}{
		{"an intact store that an earlier program could not read", byFormat1, intact, true},
		{"a corrupt row", byFormat1, []byte{99}, false},
		{"a mark of this version", markPrefix + byFormat1, intact, false},
		{"a disk that was put back", "the store is broken: it knows of nothing after 12:00", intact, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := testOptions(t, vfs.Default)
			o.Dir = t.TempDir()
			d, mark := open(t, o), filepath.Join(o.Dir, condemnedFile)
			err := d.db.Set(row.AppendKey(nil, object.Key{Name: "k"}), c.row, pebble.Sync)
			if err = errors.Join(err, d.Close(), os.WriteFile(mark, []byte(c.mark), 0o600)); err != nil {
				t.Fatal(err)
			}
			d, err = Open(o, func(*Disk) error { return nil })
			if err == nil {
				closeDisk(t, d)
			}
			_, gone := os.Stat(mark)
			if (err == nil) != c.opens || errors.Is(err, ErrBroken) == c.opens || (gone != nil) != c.opens {
				t.Errorf("Open: %v; the mark: %v", err, gone)
			}
		})
	}
}

// The release that wrote format 1 opens Pebble without a WALDir, and sets a store aside when the error is corruption.
func TestFormat1ProgramIsLockedOut(t *testing.T) {
	o := testOptions(t, vfs.Default)
	o.Dir = t.TempDir()
	closeDisk(t, open(t, o))
	db, err := pebble.Open(o.Dir, &pebble.Options{FormatMajorVersion: pebble.FormatNewest})
	if err == nil {
		t.Fatal("the store was opened", db.Close())
	}
	if errors.Is(asBroken(err), ErrBroken) {
		t.Errorf("the store is taken for broken: %v", err)
	}
	closeDisk(t, open(t, o))
}
