package disk

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// format is the store format that this version writes. It reads all earlier ones.
//
//  1. The first.
//  2. Long strings are stored in blocks.
//  3. A key may be in the expiry index under an earlier deadline than its own.
//  4. Small rows may be in the write-ahead log only.
//  5. Values may hold the state of Redis 8's commands. Earlier programs cannot open the directory: see lockOutFormat1.
const format = 5

// ErrLater says that a later version has written the store.
var ErrLater = errors.New("the store was written by a later version")

// checkFormat refuses a store of a later format.
func (d *Disk) checkFormat() error {
	written, err := getMetaNumber(d.db, metaFormat)
	if err == nil && written > format {
		return fmt.Errorf("%w: its format is %d, and this one knows formats up to %d", ErrLater, written, format)
	}
	return err
}

// lockOutFormat1 keeps the release that wrote format 1 from opening the store. That program checks no format number:
// it would delete log files with rows that are nowhere else, and then take intact rows for corrupt ones.
//
// The only check that it makes before it changes anything is Pebble's, which refuses a store whose WALDir differs from
// its own. So WALDir is the store's directory with a trailing slash. No file moves, which is why the same check
// can be switched off here for stores of earlier formats.
func lockOutFormat1(o *pebble.Options) {
	o.WALDir = pebble.MakeStoreRelativePath(o.FS, "") + "/"
	o.Unsafe.AllowMissingWALDirs = true
}
