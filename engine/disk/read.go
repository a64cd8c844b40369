package disk

import (
	"cmp"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/internal/mem"
)

// Reader reads rows. It is safe for concurrent use.
type Reader interface {
	// Get appends the value of key to buf. It returns nil if and only if the key is absent or there is an error.
	Get(buf, key []byte) ([]byte, error)
	// Iterate returns a snapshot of the rows before end. It must be closed.
	Iterate(end []byte) (Iterator, error)
}

// Iterator is a position in a snapshot of the rows.
type Iterator = *pebble.Iterator

// Get implements Reader.
func (d *Disk) Get(buf, key []byte) ([]byte, error) {
	d.reads.lookups.Add(1)
	return get(d.db, buf, key)
}

// Iterate implements Reader.
func (d *Disk) Iterate(end []byte) (Iterator, error) {
	return d.db.NewIter(&pebble.IterOptions{UpperBound: end})
}

// Snapshot is a Reader of the rows at one point in time.
type Snapshot struct{ rows *pebble.Snapshot }

// Snapshot returns the current rows. It must not be called during Ingest.Commit, or it may miss the rows which that
// replaces (see ingest). It must be closed before the Disk is.
func (d *Disk) Snapshot() *Snapshot { return &Snapshot{d.db.NewSnapshot()} }

// Get implements Reader.
func (s *Snapshot) Get(buf, key []byte) ([]byte, error) { return get(s.rows, buf, key) }

// Iterate implements Reader.
func (s *Snapshot) Iterate(end []byte) (Iterator, error) {
	return s.rows.NewIter(&pebble.IterOptions{UpperBound: end})
}

// Close releases the snapshot.
func (s *Snapshot) Close() error { return s.rows.Close() }

func get(from pebble.Reader, buf, key []byte) ([]byte, error) {
	value, closer, err := from.Get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	case buf == nil:
		buf = []byte{}
	}
	buf = mem.Append(buf, value)
	if err := closer.Close(); err != nil {
		return nil, err
	}
	return buf, nil
}

// Scan visits a snapshot of the rows in [first, end) in order, until visit returns false. A nil bound is open. The
// arguments of visit are valid only during the call.
func (d *Disk) Scan(first, end []byte, visit func(key, value []byte) bool) (err error) {
	iter, err := d.Iterate(end)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, iter.Close()) }()
	for ok := iter.SeekGE(first); ok; ok = iter.Next() {
		value, err := iter.ValueAndErr()
		if err != nil || !visit(iter.Key(), value) {
			return err
		}
	}
	return nil
}
