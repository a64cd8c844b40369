package disk

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// pebbleFS is the file system that Pebble sees.
type pebbleFS struct {
	FS
	reads  *reads
	logger pebbleLogger
}

// Open returns a tableFile for random reads.
func (p pebbleFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := p.FS.Open(name, options...)
	if err != nil || !slices.Contains(options, vfs.RandomReadsOption) {
		return f, err
	}
	return tableFile{f, p.reads}, nil
}

// OpenDir returns a pebbleDir.
func (p pebbleFS) OpenDir(name string) (vfs.File, error) {
	f, err := p.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return pebbleDir{f, p.logger}, nil
}

// pebbleDir treats a failed sync as one of Pebble's fatal errors. Pebble would panic, on any of its goroutines.
type pebbleDir struct {
	vfs.File
	logger pebbleLogger
}

func (d pebbleDir) Sync() error {
	if err := d.File.Sync(); err != nil {
		d.logger.Fatalf("data directory: %w", err)
	}
	return nil
}

// Create buffers writes to tables, for which Pebble would make one system call per 4 KB.
//
// It also makes the name of a new manifest durable. Pebble syncs the directory only after it has created the marker
// that points to the manifest, so a power loss could leave the marker alone.
func (p pebbleFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(p.PathBase(name), manifestMarker) {
		if err := syncDir(p.FS, p.PathDir(name)); err != nil {
			return nil, err
		}
	}
	f, err := p.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return newBufferedFile(f), nil
}

// Link renames a temporary table. Pebble ingests a table by linking it and removing the original, but a hard link takes
// an inode on tmpfs, and without hard links Pebble copies the table. Either could use up the reserve.
func (p pebbleFS) Link(from, to string) error {
	if p.temporary(from) {
		return p.FS.Rename(from, to)
	}
	return p.FS.Link(from, to)
}

// Remove succeeds for a table that Link has renamed.
func (p pebbleFS) Remove(name string) error {
	err := p.FS.Remove(name)
	if p.temporary(name) && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (p pebbleFS) temporary(name string) bool { return strings.HasPrefix(p.PathBase(name), tempPrefix) }

// List omits formatFile.
func (p pebbleFS) List(dir string) ([]string, error) {
	names, err := p.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return name == formatFile }), err
}

func (p pebbleFS) Unwrap() vfs.FS { return p.FS }
