// Package lookup finds out what a store has of a key, beside the appliers, which change it.
//
// A look-up asks the hot cache, then the filter of keys that are present, then the disk. What the cache did not have is
// offered to the applier of the key's slot, for it alone inserts (cache.Offers).
//
// An object that was found may have its cells in rows. They are read when somebody looks at them (rows.go), or all as
// of one moment (moment.go).
package lookup

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/ranks"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/runs"
)

// Keys are those of one store. All methods may be called from any goroutine.
type Keys struct {
	disk    *disk.Disk
	cache   *cache.Cache
	present *presence.Keys
	epoch   uint64
	parts   []*Part
	renamed atomic.Bool
}

// Part is what the applier of a run of slots shares with readers.
type Part struct {
	// Offers are records that readers have found, and Reading the runs of rows that they have and offer.
	Offers  cache.Offers
	Reading runs.Readers
	Ranks   ranks.Held
	// Wake has the applier take what was offered.
	Wake func()
}

// New returns the keys of a store. Each part has as many slots as the others, in their order.
func New(d *disk.Disk, c *cache.Cache, present *presence.Keys, parts []*Part) *Keys {
	return &Keys{disk: d, cache: c, present: present, epoch: d.Epoch(), parts: parts}
}

func (k *Keys) part(slot object.Slot) *Part { return k.parts[int(slot)*len(k.parts)/object.Slots] }

// Rename says that a key has taken the rows of another: from then on a reader looks whose the rows are that it has
// found.
func (k *Keys) Rename() { k.renamed.Store(true) }

// Get returns what the store knows of a key, tombstones and expired objects included; nil when it knows nothing. Cells
// in rows are read when they are looked at, and may be newer than the object: see Whole.
func (k *Keys) Get(key object.Key) (*object.Object, error) {
	r, err := k.Load(key)
	if err != nil {
		return nil, err
	}
	o, err := k.Decode(r)
	if err != nil || o == nil || o.Outline == nil {
		return o, err // without a value of a method, which is an allocation
	}
	return k.Attach(key, o, r, patient{k.disk}), nil
}

// Load looks a key up.
func (k *Keys) Load(key object.Key) (cache.Record, error) {
	r, err := k.LoadShort(key)
	if err != nil || !IsShort(r) {
		return r, err
	}
	return k.loadFrom(key, false)
}

// LoadShort is Load but for a row that is in pieces and not cached. Putting it together takes long; of that it returns
// what the store has in the place of the object: see IsShort.
func (k *Keys) LoadShort(key object.Key) (cache.Record, error) {
	if r := k.cache.Get(key); r != nil {
		return r, nil
	}
	if !k.MayHave(key) {
		return Absent(key), nil
	}
	return k.loadFrom(key, true)
}

// MayHave reports whether the store may have a row of a key. It is asked before the disk.
func (k *Keys) MayHave(key object.Key) bool { return k.present.Has(merkle.HashOf(key)) }

// loadFrom reads a key from the disk, and offers it to the hot cache. A key that is not there is worth its entry too:
// every file may have it.
func (k *Keys) loadFrom(key object.Key, short bool) (cache.Record, error) {
	part := k.part(key.Slot())
	seen := part.Offers.Committed()
	r, err := k.Read(key, short)
	if _, text := TextIn(r); err == nil && (text || !IsShort(r)) {
		part.offer(key, r, seen)
	}
	return r, err
}

func (p *Part) offer(key object.Key, r cache.Record, seen uint64) {
	if p.Offers.Add(key, r, seen) {
		p.Wake()
	}
}

// Read reads a row from the disk, if short without its pieces. It does so by an iterator, which unlike Pebble's Get
// asks the filters of the lowest level too: a key that is not there is found out in a fifth of the time.
func (k *Keys) Read(key object.Key, short bool) (r cache.Record, err error) {
	if r = k.disk.Dirty(key); r != nil {
		return r, nil
	}
	var buf [96]byte
	points := disk.Points{Disk: k.disk}
	iter, err := points.For(row.AppendKey(buf[:0], key))
	if err == nil {
		r, err = k.recordAt(iter, key, short)
	}
	if err = errors.Join(err, points.Close()); err != nil {
		err = fmt.Errorf("read: %w", err)
		k.disk.Fail(err)
		return nil, err
	}
	return r, nil
}

func (k *Keys) recordAt(iter *disk.Iterator, key object.Key, short bool) (r cache.Record, err error) {
	var buf [96]byte
	if !iter.Find(row.AppendKey(buf[:0], key)) {
		return Absent(key), iter.Error()
	}
	stored, err := iter.Row()
	if err != nil {
		return nil, err
	}
	if p, ok := row.PiecesOf(stored); ok && !short {
		r = cache.MakeRecord(key, p.Digest, len(stored)+p.Size, func(b []byte) []byte {
			b, err = iter.AppendPieces(b, p, key.Slot(), stored)
			return b
		})
		return r, err
	}
	o, err := row.Decode(stored, k.epoch, nil)
	if err != nil {
		return nil, err
	}
	return cache.NewRecord(key, o.Context.Digest(), stored), nil
}

// Absent is the record of a key that the store holds nothing of.
func Absent(key object.Key) cache.Record { return cache.NewRecord(key, 0, nil) }

// IsShort reports whether long payloads are missing from a record.
func IsShort(r cache.Record) bool { return r != nil && row.CutIn(r.Row()) > 0 }

// Decode is the object of a record, nil when the store holds nothing of its key. It shares memory with the record.
func (k *Keys) Decode(r cache.Record) (*object.Object, error) { return k.DecodeIn(r, nil) }

// DecodeIn is Decode with the room that the object may take, which is good for as long as the caller says.
func (k *Keys) DecodeIn(r cache.Record, room *object.Room) (*object.Object, error) {
	stored := r.Row()
	if len(stored) == 0 {
		return nil, nil
	}
	o, err := row.Decode(stored, k.epoch, room)
	if err != nil {
		err = fmt.Errorf("read: %w", err)
		k.disk.Fail(err)
	}
	return o, err
}

// ErrTooLarge says that an object is too large to be sent in one piece.
var ErrTooLarge = errors.New("the object is too large for one message")

// Whole is what the store knows of a key with all its cells, as of one moment; nil when it knows nothing. It fails with
// ErrTooLarge when cells in rows are more than so many bytes.
func (k *Keys) Whole(key object.Key, most int64) (whole *object.Object, err error) {
	r, err := k.Load(key)
	if err != nil {
		return nil, err
	}
	o, err := k.Decode(r)
	if err != nil || o == nil || o.Outline == nil {
		return o, err
	}
	snap, err := k.disk.Snapshot(key)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Failed(), snap.Close()) }()
	if o = snap.Object; o != nil && o.Outline != nil && o.Outline.Bytes > most {
		return nil, fmt.Errorf("%w: %d bytes", ErrTooLarge, o.Outline.Bytes)
	}
	return o.Whole(), nil
}

// Many looks at many keys, as of the first look or later, through one iterator. It offers nothing to the hot cache, and
// long payloads may be missing.
type Many struct {
	keys *Keys
	rows *disk.Fresh
}

// Many must be closed after use.
func (k *Keys) Many() *Many { return &Many{k, k.disk.FreshFinder()} }

// Get returns what the store knows of a key, and the deadline whose row it has in place of its own.
func (m *Many) Get(key object.Key) (o *object.Object, due int64, err error) {
	r, err := m.record(key)
	if err != nil {
		err = fmt.Errorf("read: %w", err)
		m.keys.disk.Fail(err)
		return nil, 0, err
	}
	o, err = m.keys.Decode(r)
	if err == nil && o != nil && o.Outline != nil {
		o = m.keys.Attach(key, o, r, patient{m.keys.disk})
	}
	return o, row.DueIn(r.Row()), err
}

func (m *Many) record(key object.Key) (r cache.Record, err error) {
	if r = m.keys.cache.Get(key); r != nil {
		return r, nil
	}
	if r = m.keys.disk.Dirty(key); r != nil {
		return r, nil
	}
	iter, err := m.rows.Iter()
	if err != nil {
		return nil, err
	}
	return m.keys.recordAt(iter, key, true)
}

// Close ends the use.
func (m *Many) Close() error { return m.rows.Close() }

// Digest is that of the context of what the store knows of a key, 0 when it knows nothing.
func (k *Keys) Digest(key object.Key) (causal.Digest, error) {
	r, err := k.LoadShort(key)
	if err != nil {
		return 0, err
	}
	return r.Digest(), nil
}
