package disk

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/row"
)

// A store that finds itself corrupt while it runs leaves a file of this name with the reason. Without it the store
// would usually open again, and fail at the next read of the same place.
const condemnedFile = "broken"

// markPrefix begins the file from format 5 on, when only programs that know the store's format can have written it.
const markPrefix = "confirmed: "

// brokenMark is what that file says.
type brokenMark struct {
	present bool
	reason  string
}

// doubtful reports whether an earlier program may have taken rows of a format that it did not know for corrupt ones.
func (m brokenMark) doubtful() bool {
	return !strings.HasPrefix(m.reason, markPrefix) && strings.Contains(m.reason, "corrupt")
}

func (m brokenMark) err() error {
	return fmt.Errorf("%w: found in its last run: %s", ErrBroken, strings.TrimPrefix(m.reason, markPrefix))
}

// condemn tells the next run that the store is corrupt.
func (d *Disk) condemn(reason error) {
	if d.InMemory() {
		return
	}
	f := d.options.FS
	file, err := f.Create(f.PathJoin(d.options.Dir, condemnedFile), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = file.Write([]byte(markPrefix + reason.Error()))
		err = errors.Join(err, file.Sync(), file.Close(), syncDir(f, d.options.Dir))
	}
	if err != nil {
		d.options.Logger.Error("the store could not be marked as broken", "error", err)
	}
}

// brokenMark reads what an earlier run has left.
func (d *Disk) brokenMark() brokenMark {
	if d.InMemory() {
		return brokenMark{}
	}
	f := d.options.FS
	file, err := f.Open(f.PathJoin(d.options.Dir, condemnedFile))
	if err != nil {
		return brokenMark{}
	}
	defer file.Close()
	reason, _ := io.ReadAll(io.LimitReader(file, 4096)) // the mark counts without its reason
	return brokenMark{present: true, reason: string(reason)}
}

// recheck verifies a store that has a doubtful mark, and removes the mark when the store is intact.
func (d *Disk) recheck() error {
	mark := d.brokenMark()
	if !mark.present {
		return nil
	}
	d.options.Logger.Warn("an earlier version marked the store as broken: checking all rows", "reason", mark.reason)
	if err := verify(d.db); err != nil {
		return fmt.Errorf("check of a store that was marked as broken: %w", err)
	}
	f := d.options.FS
	if err := f.Remove(f.PathJoin(d.options.Dir, condemnedFile)); err != nil {
		return err
	}
	d.options.Logger.Info("the store is intact, and the mark is removed")
	return syncDir(f, d.options.Dir)
}

// verify reads all rows, for Pebble to verify their checksums, and decodes the objects that are in one row.
func verify(db *pebble.DB) (err error) {
	iter, err := db.NewIter(nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, iter.Close()) }()
	for ok := iter.First(); ok; ok = iter.Next() {
		value, err := iter.ValueAndErr()
		if err != nil {
			return err
		}
		key := iter.Key()
		isObject := string(key) < row.CellsPrefix && len(key) >= row.ObjectPrefix && key[2] == row.TagObject
		if _, inPieces := row.PiecesOf(value); !isObject || inPieces {
			continue
		}
		if _, err := row.Decode(value, 0, nil); err != nil {
			return fmt.Errorf("key %q: %w", key[row.ObjectPrefix:], err)
		}
	}
	return iter.Error()
}
