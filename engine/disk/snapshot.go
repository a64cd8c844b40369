package disk

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Snapshot is what the store knew of a key at one moment. It holds on to files that would have gone otherwise, not to
// memory, so it may be open for as long as another node takes to copy it. One goroutine at a time may use it.
type Snapshot struct {
	// Object is nil when the store knew nothing. Its cells can be read until Close.
	Object *object.Object
	iter   *Iterator
	failed error // of reading cells
}

// Snapshot opens one of a key. It must be closed, before the store is.
func (d *Disk) Snapshot(key object.Key) (*Snapshot, error) {
	iter, err := d.IterOf(key.Slot())
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	snap := &Snapshot{iter: iter}
	if err := snap.read(key, d.epoch); err != nil {
		return nil, fmt.Errorf("read: %w", errors.Join(err, iter.Close()))
	}
	return snap, nil
}

func (s *Snapshot) read(key object.Key, epoch uint64) (err error) {
	if s.Object, err = s.iter.Object(key, epoch); err != nil || s.Object == nil {
		return err
	}
	if kept := s.Object.Outline; kept != nil {
		kept.Rows = Frozen{
			s.iter, row.Generation{Slot: key.Slot(), At: kept.Generation},
			func(e error) { s.failed = errors.Join(s.failed, e) },
		}
	}
	return nil
}

// Page appends the encoding of cells from a name on, about as many as are so many bytes and at least one. next is the
// name to go on from, when there are more.
func (s *Snapshot) Page(
	b []byte, from object.CellName, most int,
) (page []byte, next object.CellName, more bool, err error) {
	full := len(b) + most
	for c := range s.Object.From(from) {
		if len(b) >= full {
			next, more = object.CellName(bytes.Clone([]byte(c.Name))), true
			break
		}
		b = object.AppendCell(b, c)
	}
	return b, next, more, s.failed
}

// Failed is why not all cells could be read.
func (s *Snapshot) Failed() error { return s.failed }

// Close ends the use of the snapshot.
func (s *Snapshot) Close() error { return s.iter.Close() }
