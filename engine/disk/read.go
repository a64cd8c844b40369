package disk

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Iterator walks over rows in the order of their keys, as they are when it is made.
type Iterator pebble.Iterator

func (i *Iterator) of() *pebble.Iterator { return (*pebble.Iterator)(i) }

// Iter walks over the rows from first on that are below end. nil stands for no bound.
func (d *Disk) Iter(first, end []byte) (*Iterator, error) {
	return d.iter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
}

func (d *Disk) iter(o *pebble.IterOptions) (*Iterator, error) {
	if err := d.queue.catchUpToWalk(); err != nil {
		return nil, err
	}
	i, err := d.db.NewIter(o)
	return (*Iterator)(i), err
}

// Finder is an iterator for Find. It asks the filters of all levels, where Pebble's Get does not ask those of the
// lowest: that a key is not there is found out in a fifth of the time.
func (d *Disk) Finder() (*Iterator, error) { return d.iter(&pebble.IterOptions{UseL6Filters: true}) }

// Points finds single rows, each as it was at the first look or later. It waits for the queue only where that changes
// the row. It must be closed after use.
type Points struct {
	Disk *Disk
	iter *Iterator
	has  uint64 // the last batch of the queue that iter sees for sure
}

// For is a finder for the row of a key, and for rows that were written with it or before. It is good until the next
// call.
func (p *Points) For(key []byte) (*Iterator, error) {
	q := &p.Disk.queue
	if p.iter != nil && !q.changes(key, p.has) {
		return p.iter, nil
	}
	if err := p.Close(); err != nil {
		return nil, err
	}
	if err := q.catchUpTo(key); err != nil {
		return nil, err
	}
	p.has = q.out.Load()
	i, err := p.Disk.db.NewIter(&pebble.IterOptions{UseL6Filters: true})
	p.iter = (*Iterator)(i)
	return p.iter, err
}

// Close ends the looks. The next one is a first.
func (p *Points) Close() error {
	if p.iter == nil {
		return nil
	}
	iter := p.iter
	p.iter = nil
	return iter.Close()
}

// Get reads a row into memory of its own, nil when there is none.
func (d *Disk) Get(key []byte) ([]byte, error) {
	if err := d.queue.catchUpTo(key); err != nil {
		return nil, err
	}
	return get(d.db, key)
}

func get(from pebble.Reader, key []byte) ([]byte, error) {
	row, closer, err := from.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	out := append([]byte{}, row...)
	return out, closer.Close()
}

// Find goes to the row of a key, and reports whether there is one.
func (i *Iterator) Find(key []byte) bool { return i.of().SeekPrefixGE(key) }

// Seek goes to the first row from a key on.
func (i *Iterator) Seek(key []byte) bool { return i.of().SeekGE(key) }

// SeekBelow goes to the last row below a key.
func (i *Iterator) SeekBelow(key []byte) bool { return i.of().SeekLT(key) }

// First goes to the first row.
func (i *Iterator) First() bool { return i.of().First() }

// Last goes to the last row.
func (i *Iterator) Last() bool { return i.of().Last() }

// Next goes to the next row, and reports whether there is one. Where there is none, Error tells why.
func (i *Iterator) Next() bool { return i.of().Next() }

// Prev goes to the row before.
func (i *Iterator) Prev() bool { return i.of().Prev() }

// Key is that of the row, until the iterator moves.
func (i *Iterator) Key() []byte { return i.of().Key() }

// Row is the row, until the iterator moves.
func (i *Iterator) Row() ([]byte, error) { return i.of().ValueAndErr() }

// Error is what has ended the walk, nil at the end of the rows.
func (i *Iterator) Error() error { return i.of().Error() }

// Bound changes the bounds. An iterator that goes on behind where it stands does so without a search.
func (i *Iterator) Bound(first, end []byte) { i.of().SetBounds(first, end) }

// Iter is another iterator over the rows of the same moment.
func (i *Iterator) Iter(first, end []byte) (*Iterator, error) {
	other, err := i.of().Clone(pebble.CloneOptions{
		IterOptions: &pebble.IterOptions{LowerBound: first, UpperBound: end},
	})
	return (*Iterator)(other), err
}

// Finder is another iterator over the rows of the same moment, for Find.
func (i *Iterator) Finder() (*Iterator, error) {
	other, err := i.of().Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{UseL6Filters: true}})
	return (*Iterator)(other), err
}

// Close ends the use of the iterator.
func (i *Iterator) Close() error { return i.of().Close() }

// Moment is the rows as they were when it was made.
type Moment pebble.Snapshot

// Moment is the rows as they are now. It must be closed after use.
func (d *Disk) Moment() (*Moment, error) { return d.behind.moment(0, object.Slots) }

// MomentOf is Moment for one that reads the objects of one slot only.
func (d *Disk) MomentOf(slot object.Slot) (*Moment, error) { return d.behind.moment(slot, slot+1) }

// IterOf walks over all rows, of which those of objects are up to date in one slot.
func (d *Disk) IterOf(slot object.Slot) (*Iterator, error) {
	if err := d.behind.settle(slot, slot+1); err != nil {
		return nil, err
	}
	return d.Iter(nil, nil)
}

// Fresh is an iterator that is opened again when the tables have got rows which it lacks. It must be closed after use.
type Fresh struct {
	disk *Disk
	open func() (*Iterator, error)
	iter *Iterator
	fed  uint64 // when it was opened
}

// FreshFinder is a Finder for rows that Dirty does not have.
func (d *Disk) FreshFinder() *Fresh { return &Fresh{disk: d, open: d.Finder} }

// Objects walks over the rows of objects from slot to slot.
func (d *Disk) Objects() *Fresh {
	return &Fresh{disk: d, open: func() (*Iterator, error) { return d.Iter(nil, []byte(row.CellsPrefix)) }}
}

// Iter is the iterator, good until the next call.
func (f *Fresh) Iter() (iter *Iterator, err error) {
	fed := f.disk.behind.fed.Load()
	if f.iter != nil && f.fed == fed {
		return f.iter, nil
	}
	if err = f.Close(); err != nil {
		return nil, err
	}
	f.fed = fed
	f.iter, err = f.open()
	return f.iter, err
}

// At is the iterator with all objects of a slot, as they are at the call or before it in this walk.
func (f *Fresh) At(slot object.Slot) (*Iterator, error) {
	if err := f.disk.behind.settle(slot, slot+1); err != nil {
		return nil, err
	}
	return f.Iter()
}

// Close closes the iterator, if there is one.
func (f *Fresh) Close() error {
	if f.iter == nil {
		return nil
	}
	iter := f.iter
	f.iter = nil
	return iter.Close()
}

// Iter walks over the rows from first on that are below end.
func (m *Moment) Iter(first, end []byte) (*Iterator, error) {
	i, err := (*pebble.Snapshot)(m).NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: end})
	return (*Iterator)(i), err
}

// Get reads a row into memory of its own, nil when there is none.
func (m *Moment) Get(key []byte) ([]byte, error) { return get((*pebble.Snapshot)(m), key) }

// Close ends the use of the moment.
func (m *Moment) Close() error { return (*pebble.Snapshot)(m).Close() }
