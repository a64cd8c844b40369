package storage

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/internal/mem"
)

// diskVersion is one state of the rows: those of a snapshot, or the current ones after so many dataset.saves.
type diskVersion struct {
	rows  disk.Reader // nil if the disk is not needed
	saves uint64
}

// storedRows moves forward through the records on disk. A seek reads a block in every level of Pebble, so one iterator
// serves for as long as the rows are the same.
type storedRows struct {
	data    *dataset
	end     Group
	version diskVersion
	iter    disk.Iterator
	valid   bool
	row     row // its value is valid until the next move
	err     error

	names mem.Strings
	buf   []byte
}

// seek moves to the first record from a key on, which must not be below any record that was passed.
func (s *storedRows) seek(version diskVersion, from *Key) {
	if version != s.version {
		if s.close() != nil {
			return
		}
		if s.iter, s.err = version.rows.Iterate(s.data.recordRow(nil, &Key{Group: s.end})); s.err != nil {
			return
		}
		s.version = version
	} else if !s.valid || compareStored(&s.row.key, from) >= 0 {
		return
	}
	s.buf = s.data.recordRow(s.buf[:0], from)
	s.moved(s.iter.SeekGE(s.buf))
}

func (s *storedRows) next() { s.moved(s.iter.Next()) }

func (s *storedRows) moved(valid bool) {
	if !valid {
		s.err = s.iter.Error()
	} else if s.row.value, s.err = s.iter.ValueAndErr(); s.err == nil {
		s.row.key, s.err = decodeKey(s.names.Of(s.iter.Key()[prefixLen:]))
	}
	s.valid = valid && s.err == nil
}

// close releases the iterator. An error, now or earlier, fails the store.
func (s *storedRows) close() error {
	if s.version.rows != nil {
		s.err = cmp.Or(s.err, s.iter.Close())
	}
	s.version, s.iter, s.valid, s.row = diskVersion{}, nil, false, row{}
	return s.data.failRead(s.err)
}

// compareStored orders keys of any groups as the disk does.
func compareStored(a, b *Key) int {
	if a.Group != b.Group {
		return cmp.Compare(a.Group, b.Group)
	}
	return a.Compare(b)
}
