package antientropy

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

// ErrMalformedPage is returned for a malformed page or request.
var ErrMalformedPage = errors.New("malformed page")

// Page encodes a batch of objects: the next cursor, followed by the database, name and encoding of each object.
type Page struct {
	b    []byte
	last uint64
}

// NewPage returns an empty page. end is its next cursor, unless the page fills up first.
func NewPage(end uint64) *Page { return &Page{b: binary.BigEndian.AppendUint64(nil, end)} }

// Add appends the object at a cursor. If the page is full it returns false, leaving the object for the next page.
// Objects with the same cursor are never split across pages.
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

// TooLarge is the placeholder in a page for an object that must be fetched separately.
var TooLarge = &object.Object{}

// SplitLarge separates the items of a page from the keys of its TooLarge placeholders.
func SplitLarge(items []*PageItem) (small []*PageItem, large []object.Key) {
	for _, item := range items {
		if len(item.Object.Context) == 0 {
			large = append(large, item.Key)
		} else {
			small = append(small, item)
		}
	}
	return small, large
}

// PageItem is one object of a page.
type PageItem struct {
	engine.Task
	Key    object.Key
	Object *object.Object
}

// Keys is the key of the object.
func (i *PageItem) Keys(yield func(object.Key) bool) { yield(i.Key) }

// Run merges the object.
func (i *PageItem) Run(access *engine.Access) { access.Merge(i.Key, i.Object) }

// DecodePage returns the next cursor and the objects of a page.
func DecodePage(b []byte) (next uint64, items []*PageItem, err error) {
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
		items = append(items, &PageItem{Key: key, Object: o})
	}
	if r.Failed() {
		return 0, nil, ErrMalformedPage
	}
	return next, items, nil
}

// MergePage merges the objects into the store and waits for the commit.
func MergePage(store *engine.Store, items []*PageItem) error {
	tasks := make([]*engine.Task, len(items))
	for i, item := range items {
		item.Slot, item.Func = item.Key.Slot(), item
		tasks[i] = &item.Task
	}
	store.Run(tasks...)
	for _, item := range items {
		if item.Err != nil {
			return item.Err
		}
	}
	return nil
}

// DryRuns implements engine.DryRunner.
func (i *PageItem) DryRuns(to *engine.DryRuns) { to.Add(i.Key, i.Run) }
