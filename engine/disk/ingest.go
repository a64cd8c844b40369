package disk

import (
	"context"
	"errors"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/sstable"
)

const (
	// tableBytes is the size at which an ingestion starts another table.
	tableBytes = 4 << 20
	// splitBytes is the size from which an ingestion also starts a table where the first byte of the key changes. A
	// table that spans two kinds of rows overlaps everything between them.
	splitBytes = 256 << 10
)

// Ingest is an atomic change of rows, written to tables as it is built. Keys must not be empty, and keys and ranges
// must be strictly ascending and must not overlap. Arguments are not retained. The first error is returned by Commit.
// An Ingest is for one goroutine, and must end with Commit or Abort.
type Ingest struct {
	disk  *Disk
	paths []string // of all its tables
	size  int64
	err   error

	table      *sstable.Writer // nil if none is being written
	tableStart int64           // size when table was started
	prefix     byte            // the first byte of the last key
}

// NewIngest returns an empty Ingest.
func (d *Disk) NewIngest() *Ingest { return &Ingest{disk: d} }

// Set writes a row.
func (in *Ingest) Set(key, value []byte) {
	if in.prepare(key, len(value)) {
		in.err = in.table.Set(key, value)
	}
}

// Extend appends bytes to a row without reading it.
func (in *Ingest) Extend(key, more []byte) {
	if len(more) > 0 && in.prepare(key, len(more)) {
		in.err = in.table.Merge(key, more)
	}
}

// Delete removes a row.
func (in *Ingest) Delete(key []byte) {
	if in.prepare(key, 0) {
		in.err = in.table.Delete(key)
	}
}

// DeleteRange removes the rows in [first, end).
func (in *Ingest) DeleteRange(first, end []byte) {
	if in.prepare(first, len(end)) {
		in.err = in.table.DeleteRange(append([]byte(nil), first...), append([]byte(nil), end...))
	}
}

// Size returns the bytes of keys and values added so far.
func (in *Ingest) Size() int64 { return in.size }

// prepare opens the table for a key, and reports whether the key can be written.
func (in *Ingest) prepare(key []byte, valueBytes int) bool {
	if in.size-in.tableStart >= tableBytes || key[0] != in.prefix && in.size >= splitBytes {
		in.finishTable()
	}
	if in.table == nil && in.err == nil {
		in.startTable()
	}
	in.prefix = key[0]
	in.size += int64(len(key) + valueBytes)
	return in.err == nil
}

func (in *Ingest) startTable() {
	path := in.disk.tempPath()
	file, err := createIngestFile(in.disk, path, in.size)
	if in.err = err; err != nil {
		return
	}
	in.paths = append(in.paths, path)
	in.table, in.tableStart = sstable.NewWriter(file, in.disk.tableOptions), in.size
}

func (in *Ingest) finishTable() {
	if in.table != nil {
		in.err = errors.Join(in.err, in.table.Close())
		in.table = nil
	}
}

// Commit applies the changes atomically and durably. It syncs the log first, so rows are never ahead of the log after a
// crash. It returns ErrNoSpace if the tables do not fit, and ErrFailed if the store has failed.
func (in *Ingest) Commit() error {
	defer in.Abort()
	d := in.disk
	in.finishTable()
	if isFull(in.err) && !d.Failed() {
		d.space.check()
		return ErrNoSpace
	}
	if errors.Is(in.err, ErrDirectoryMissing) && !d.Failed() {
		return errNoDirectory
	}
	if err := d.outcome(in.err); err != nil || len(in.paths) == 0 {
		return err
	}
	if err := d.awaitCompactions(); err != nil {
		return err
	}
	if log := d.log.Load(); log != nil {
		if err := log.Sync(); err != nil {
			return err
		}
	}
	defer d.takeTurn()()
	if d.directory.check() != nil {
		return errNoDirectory
	}
	if err := d.outcome(d.ingest(in.paths)); err != nil {
		return err
	}
	in.paths = nil // Pebble has removed them
	d.ingestions.Add(1)
	return nil
}

// ingest adds tables to Pebble, and holds back compactions until reads can see them.
//
// Pebble offers new tables to compactions just before it makes them visible. A compaction that finished in between
// would drop the rows that they replace, and reads would find older rows or none (cockroachdb/pebble#6085).
func (d *Disk) ingest(paths []string) error {
	d.ingesting <- struct{}{}
	defer func() { <-d.ingesting }()
	return d.db.Ingest(context.Background(), paths)
}

// awaitIngestion is called by a compaction before it creates a table: see ingest.
func (d *Disk) awaitIngestion() {
	d.ingesting <- struct{}{}
	<-d.ingesting
}

// Abort discards the changes. It does nothing after Commit.
func (in *Ingest) Abort() {
	in.finishTable()
	for _, path := range in.paths {
		err := in.disk.options.FS.Remove(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrDirectoryMissing) {
			in.disk.options.Logger.Warn("a temporary file could not be removed", "error", err)
		}
	}
	in.paths = nil
}
