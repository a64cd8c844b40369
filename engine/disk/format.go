package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"strconv"

	"github.com/cockroachdb/pebble/v2"
)

// format is the store format that this version writes. Package legacy converts formats 1 to 5. Format 6 differs only in
// the registers of serial keys and the packing of small collections, whose readers know both. Up to format 7, leaves of
// trees have no tails. Up to format 8, trees do not move between slots, and pending entries have no index. Up to
// format 9, records have no pages. Up to format 10, the log has no patches. Up to format 11, its changes of entries
// have no marks, and the roots of trees no stamps.
const format = 12 // peers read records and pages too: see transport.VersionPages

// formatFile holds the format number and its checksum.
//
// It also locks out the programs that wrote formats 1 to 5. The only check that all of them make before changing a
// store is Pebble's, of the comparer in the options file with the highest number. So the file poses as that options
// file, and their error message quotes its text. pebbleFS hides it from this program's Pebble.
const (
	formatFile = "OPTIONS-999999999999"
	formatText = "[Options]\n  comparer=the store was written by a later version of Kindred: format %d (%08x)\n"
)

func formatContent(number int) string {
	return fmt.Sprintf(formatText, number, checksum([]byte(strconv.Itoa(number))))
}

// checkFormat returns the format of the store, or 0 if it is new or below 6. It refuses a later one.
func (d *Disk) checkFormat() (number int, err error) {
	content, err := d.readSmallFile(formatFile)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Sscanf(content, formatText, &number, new(uint32)); err != nil || content != formatContent(number) {
		return 0, fmt.Errorf("%w: the file %s is damaged", ErrBroken, formatFile)
	}
	if number > format {
		return 0, fmt.Errorf("%w: its format is %d, and this one knows formats up to %d", ErrLater, number, format)
	}
	return number, nil
}

func (d *Disk) writeFormat() error {
	return d.createAtomically(formatFile, []byte(formatContent(format)))
}

// LegacyStore is the locked directory of a store of format 1 to 5.
type LegacyStore struct {
	Dir string
	// Pebble has the options to open it with. They may be modified.
	Pebble *pebble.Options
	// Verify means that an earlier program marked the store as broken, possibly by mistake. All rows must be checked.
	Verify bool
}

// recoverLegacy calls Options.RecoverLegacy, and removes a doubtful mark if the store proves intact.
func (d *Disk) recoverLegacy(mark brokenMark) error {
	if mark.present {
		d.options.Logger.Warn("an earlier version marked the store as broken: checking all rows", "reason", mark.reason)
	}
	o := d.pebbleOptions()
	o.EventListener.BackgroundError = func(err error) { // Pebble would retry a flush forever, and never finish opening
		d.abortOpening(err)
		runtime.Goexit()
	}
	err := d.options.RecoverLegacy(LegacyStore{Dir: d.options.Dir, Pebble: o, Verify: mark.present})
	if err == nil {
		err = d.outcome(nil)
	}
	if err != nil || !mark.present {
		return err
	}
	if err := d.options.FS.Remove(d.path(brokenFile)); err != nil {
		return err
	}
	d.options.Logger.Info("the store is intact, and the mark is removed")
	return syncDir(d.options.FS, d.options.Dir)
}
