package legacy

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/kindredkv/kindred/engine/disk"
)

// memTableBytes is the size of Pebble's memtables during Recover.
const memTableBytes = 16 << 20

// Recover moves all committed rows of a store into Pebble's tables. It implements disk.Options.RecoverLegacy.
func Recover(s disk.LegacyStore) error {
	o, fs := s.Pebble, s.Pebble.FS
	if err := syncLogs(fs, s.Dir); err != nil {
		return err
	}
	o.FS, o.MemTableSize, o.DisableAutomaticCompactions = &keepLogs{fs}, memTableBytes, true
	o.DisableTableStats = true // their goroutine would outlive a failed Open, and panic
	// As in format 5, this spelling of the directory locks out the first release, which would delete the logs.
	o.WALDir = pebble.MakeStoreRelativePath(fs, "") + "/"
	db, err := pebble.Open(s.Dir, o)
	if err != nil {
		return err
	}
	if s.Verify {
		err = verify(db)
	}
	if err == nil {
		err = replay(db, fs, s.Dir)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return err
	}
	return removeRecent(fs, s.Dir)
}

// replay writes what is only in the logs and the recent files, and then marks the store as closed cleanly. It changes
// neither of its sources, and only sets and deletes rows, so it can be repeated.
func replay(db *pebble.DB, fs disk.FS, dir string) error {
	meta, err := readMetadata(pebbleRows{db})
	if err != nil || meta.node == 0 || meta.clean {
		return err
	}
	l := loggedRows{rows: map[string][]byte{}}
	if meta.recent>>32 == meta.epoch { // otherwise the last program did not write recent files
		l.run = meta.recent & math.MaxUint32
	}
	if l.recent, err = readRecent(fs, dir, meta.node, l.run); err != nil {
		return err
	}
	if err := l.readLogs(fs, dir, meta.oldestLog); err != nil {
		return err
	}
	if err := l.write(db); err != nil {
		return err
	}
	if err := db.Set([]byte(metaStart+metaClean), []byte{1}, pebble.NoSync); err != nil {
		return err
	}
	return db.Flush()
}

// verify reads all rows, so that Pebble checks their checksums, and decodes the rows of objects.
func verify(db *pebble.DB) error {
	return each(pebbleRows{db}, objectsStart, localEnd, func(key, value []byte) error {
		if string(key) >= cellsStart {
			return nil
		}
		_, rest := splitPieces(value)
		if _, _, err := decodeRow(rest); err != nil {
			return fmt.Errorf("check of a store that was marked as broken: row %q: %w", key, err)
		}
		return nil
	})
}

func isLog(name string) bool {
	_, _, ok := wal.ParseLogFilename(filepath.Base(name))
	return ok
}

// syncLogs syncs what a killed process has left in the page cache. A power loss could otherwise leave the tables ahead
// of the logs, and the next attempt would overwrite rows with older ones.
func syncLogs(fs disk.FS, dir string) error {
	names, err := fs.List(dir)
	for _, name := range names {
		if !isLog(name) && !slices.Contains(recentFiles[:], name) {
			continue
		}
		file, err := fs.OpenReadWrite(fs.PathJoin(dir, name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	return err
}

// keepLogs stops Pebble from deleting or recycling its logs, which hold rows that it does not know about.
type keepLogs struct{ disk.FS }

func (k *keepLogs) Remove(name string) error {
	if isLog(name) {
		return nil
	}
	return k.FS.Remove(name)
}

func (k *keepLogs) ReuseForWrite(_, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return k.Create(name, category)
}

// pebbleRows is a scanner of a database that is not a disk.Disk yet.
type pebbleRows struct{ db *pebble.DB }

func (p pebbleRows) Scan(first, end []byte, visit func(key, value []byte) bool) error {
	iter, err := p.db.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
	if err != nil {
		return err
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		if value, err := iter.ValueAndErr(); err != nil || !visit(iter.Key(), value) {
			break
		}
	}
	return iter.Close() // returns the iterator's error
}
