// Package transfer moves whole objects from one store to another, a page at a time. Merging is idempotent, so a transfer
// that broke off is simply done again from the last page.
package transfer

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// PageBytes is the size at which a page is full.
const PageBytes = 256 << 10

// ErrMalformed says that bytes are not a page.
var ErrMalformed = errors.New("malformed page")

// Page collects objects: the cursor to go on with, then for each its database, name and encoding.
type Page struct {
	b    []byte
	last uint64
}

// NewPage begins a page; end is the cursor that it leads to unless it fills up before.
func NewPage(end uint64) *Page { return &Page{b: binary.BigEndian.AppendUint64(nil, end)} }

// Add adds an object that stands at a cursor. It returns false, and leaves the object to the next page, when the page is
// full; objects at one cursor are never parted.
func (p *Page) Add(cursor uint64, key object.Key, o *object.Object) bool {
	if len(p.b) >= PageBytes && cursor != p.last {
		binary.BigEndian.PutUint64(p.b, cursor)
		return false
	}
	p.last = cursor
	p.b = wire.AppendBytes(wire.AppendKey(p.b, key), object.Append(nil, o))
	return true
}

// Bytes is the encoded page.
func (p *Page) Bytes() []byte { return p.b }

// TooLarge stands in a page for an object that is to be fetched by itself.
var TooLarge = &object.Object{}

// Part takes out of the items of a page the keys of objects that are too large for one.
func Part(items []*Item) (small []*Item, large []object.Key) {
	for _, item := range items {
		if len(item.Object.Context) == 0 {
			large = append(large, item.Key)
		} else {
			small = append(small, item)
		}
	}
	return small, large
}

// Item is one object of a page.
type Item struct {
	engine.Task
	Key    object.Key
	Object *object.Object
}

// Keys is the key of the object.
func (i *Item) Keys(yield func(object.Key) bool) { yield(i.Key) }

// Run merges the object.
func (i *Item) Run(access *engine.Access) { access.Merge(i.Key, i.Object) }

// DecodePage reads a page: the cursor to go on with, and the objects.
func DecodePage(b []byte) (next uint64, items []*Item, err error) {
	r := wire.NewReader(b)
	next = r.Uint64()
	for r.Len() > 0 {
		key, encoded := r.Key(), r.Bytes()
		if r.Failed() {
			break
		}
		o, err := object.Decode(bytes.Clone(encoded))
		if err != nil {
			return 0, nil, err
		}
		items = append(items, &Item{Key: key, Object: o})
	}
	if r.Failed() {
		return 0, nil, ErrMalformed
	}
	return next, items, nil
}

// Merge merges the objects into the store and waits until they are there.
func Merge(store *engine.Store, items []*Item) error {
	tasks := make([]*engine.Task, len(items))
	for i, item := range items {
		item.Slot, item.Body = item.Key.Slot(), item
		tasks[i] = &item.Task
	}
	done := make(chan struct{})
	if !store.Do(tasks, func() { close(done) }) {
		<-done
	}
	for _, item := range items {
		if item.Err != nil {
			return item.Err
		}
	}
	return nil
}
