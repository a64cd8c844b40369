// Package archive keeps backups in a folder or an object store.
//
//	backups/TIME.json   one backup: when it was taken, its index, and what the cluster shares
//	indexes/HASH        which packs have which buckets, and the hash of what each bucket held
//	packs/HASH          objects, some megabytes
//
// Files are named by the SHA-256 of what is in them, and never change. A backup is there once its file in backups/ is, which is written last: a backup that is
// cut off leaves only packs that nothing names. A bucket that has not changed since the backup before stays in the pack that it is in.
package archive

import (
	"context"
	"errors"
	"time"
)

// The formats of backups. Each is written in the oldest format that can hold it, and an unknown format is refused.
const (
	formatObjects = 1 // packs hold the objects of the stores
	formatLogical = 2 // packs may hold the payloads of DUMP

	// Format is the latest.
	Format = formatLogical
)

var (
	// ErrNotThere is that of a file that a storage does not have.
	ErrNotThere = errors.New("there is no such file")
	// ErrDamaged says that a file is not what was written.
	ErrDamaged = errors.New("the file is damaged")
)

// File is one of a storage.
type File struct {
	Name    string
	Size    int64
	Changed time.Time
}

// Storage is where files are. Names have slashes. Methods may be called from any goroutine.
type Storage interface {
	// Get reads a file, or fails with ErrNotThere.
	Get(ctx context.Context, name string) ([]byte, error)
	// Put writes a file, all or nothing. It is durable when Put returns.
	Put(ctx context.Context, name string, data []byte) error
	// List has the files whose names begin with a prefix that ends with a slash.
	List(ctx context.Context, prefix string) ([]File, error)
	// Delete removes a file. A file that is not there is no error.
	Delete(ctx context.Context, name string) error
	// String names the storage for people.
	String() string
}
