package disk

import "errors"

// ingestFile is a table of an Ingest. Unlike a guardedFile it returns its errors, since a lack of space is not fatal.
//
// A large ingestion yields the last free space to the log, as a compaction does. A small one may use that space and
// half of the reserve, because deleted rows free nothing until their deletions are ingested.
type ingestFile struct {
	File
	space   *space
	written int64 // by the whole ingestion, approximately
}

// createIngestFile creates a table for an ingestion that already has some bytes.
func createIngestFile(d *Disk, path string, written int64) (tableWritable, error) {
	f := &ingestFile{space: &d.space, written: written}
	err := f.withSpace(func() (err error) {
		f.File, err = Create(d.options.FS, path)
		return err
	})
	if err != nil {
		return tableWritable{}, err
	}
	return tableWritable{newBufferedFile(f)}, nil
}

func (f *ingestFile) Write(p []byte) (n int, err error) {
	f.written += int64(len(p))
	err = f.withSpace(func() error {
		more, err := f.File.Write(p[n:])
		n += more
		return err
	})
	f.space.wrote(n)
	return n, err
}

// withSpace runs an operation that takes disk space, under the rules above.
func (f *ingestFile) withSpace(operation func() error) error {
	small := f.written <= f.space.reserveFileBytes()
	switch {
	case small:
		return f.space.withReserve(reserveFiles/2, operation)
	case f.space.exhausted():
		return ErrNoSpace
	}
	return operation()
}

// tableWritable adapts a File to Pebble's table writer.
type tableWritable struct{ file File }

func (w tableWritable) Write(p []byte) error {
	_, err := w.file.Write(p)
	return err
}

func (w tableWritable) Finish() error { return errors.Join(w.file.SyncData(), w.file.Close()) }

func (w tableWritable) Abort() { _ = w.file.Close() }
