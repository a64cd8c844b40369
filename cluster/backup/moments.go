package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

const (
	// PageBytes is the size at which a page is full.
	PageBytes = 1 << 20
	// kept is for how long a moment that nobody asks for stays.
	kept = time.Minute
	// mostKept bounds them: each keeps disk taken.
	mostKept = 4
)

var (
	// ErrGone says that a moment is not held, or not any more.
	ErrGone = errors.New("the node does not hold this moment: it was restarted, or not asked for a minute")
	// ErrBusy says that a node holds too many moments.
	ErrBusy = fmt.Errorf("the node holds %d moments for other backups already", mostKept)
)

// Moments are what a store held at the beginnings of backups. Its methods may be called from any goroutine.
type Moments struct {
	store *engine.Store

	mu     sync.Mutex // guards the rest
	open   map[uint64]*Moment
	closed bool
}

// NewMoments returns those of a store. They must be closed before it is.
func NewMoments(store *engine.Store) *Moments {
	return &Moments{store: store, open: map[uint64]*Moment{}}
}

// Moment is one of them.
type Moment struct {
	*engine.Still
	ID uint64

	own   func() *object.SlotSet
	timer *time.Timer
	mu    sync.Mutex // held while a client reads; guards the rest
	over  bool
	part  []byte // the encoding that is being fetched in pieces
}

// Hold holds on to what the store has now. own tells which slots are this node's; it is asked beside the caller, which has no time to lose.
func (m *Moments) Hold(own func() *object.SlotSet) (*Moment, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, ErrGone
	}
	if len(m.open) >= mostKept {
		return nil, ErrBusy
	}
	still, err := m.store.Still()
	if err != nil {
		return nil, err
	}
	out := &Moment{Still: still, ID: rand.Uint64() >> 1, own: sync.OnceValue(own)}
	go out.own()
	out.timer = time.AfterFunc(kept, func() { _ = m.Drop(out.ID) })
	m.open[out.ID] = out
	return out, nil
}

// Get finds a moment, and has it stay.
func (m *Moments) Get(id uint64) (*Moment, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	found := m.open[id]
	if found == nil {
		return nil, ErrGone
	}
	found.timer.Reset(kept)
	return found, nil
}

// Drop gives one up.
func (m *Moments) Drop(id uint64) error {
	m.mu.Lock()
	found := m.open[id]
	delete(m.open, id)
	m.mu.Unlock()
	if found == nil {
		return nil
	}
	found.timer.Stop()
	found.mu.Lock()
	defer found.mu.Unlock()
	found.over, found.part = true, nil
	return found.Still.Close()
}

// Close gives all up.
func (m *Moments) Close() (err error) {
	m.mu.Lock()
	m.closed = true
	var ids []uint64
	for id := range m.open {
		ids = append(ids, id)
	}
	m.mu.Unlock()
	for _, id := range ids {
		err = errors.Join(err, m.Drop(id))
	}
	return err
}

// Held encodes what the store held: of each slot its number (2 bytes), 1 when the tree is known (1), the tree of the objects and that of the hints. Of slots
// that are another's it has hints only: a copy that a node has yet to drop may have what was removed long ago.
func (m *Moment) Held() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over {
		return nil, ErrGone
	}
	hints, err := m.HintTrees()
	if err != nil {
		return nil, err
	}
	own := m.own()
	var b []byte
	for slot := range object.Slot(object.Slots) {
		there := m.Slots.Has(slot) && own.Has(slot)
		if !m.Hinted.Has(slot) && !there {
			continue
		}
		tree, known := m.Trees[slot]
		if !there {
			tree, known = merkle.Tree{}, true
		}
		b = binary.BigEndian.AppendUint16(b, uint16(slot))
		b = append(b, flag(known))
		kept := hints[slot]
		for i := range tree {
			b = binary.BigEndian.AppendUint64(b, tree[i])
			b = binary.BigEndian.AppendUint64(b, kept[i])
		}
	}
	return b, nil
}

func flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// Held is what a store held of a slot.
type Held struct {
	Slot object.Slot
	// Known says that Tree is right. Hints always is.
	Known       bool
	Tree, Hints merkle.Tree
}

// DecodeHeld reads what Moment.Held has written.
func DecodeHeld(b []byte) (out []Held, err error) {
	for r := wire.NewReader(b); r.Len() > 0; {
		h := Held{Slot: object.Slot(r.Uint16()), Known: r.Byte() == 1}
		for i := range h.Tree {
			h.Tree[i], h.Hints[i] = r.Uint64(), r.Uint64()
		}
		if r.Failed() || h.Slot >= object.Slots {
			return nil, ErrMalformed
		}
		out = append(out, h)
	}
	return out, nil
}

// Page returns records of the objects in some buckets, which are in order, from a place on, or of the hints there. The next page begins at next, unless that is
// 0. An object that is too large for a page is there by its context.
func (m *Moment) Page(buckets []Bucket, from Place, hints bool) (page []byte, next Place, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over {
		return nil, 0, ErrGone
	}
	scan := m.Scan
	if hints {
		scan = m.ScanHints
	}
	var last Place
	for i := 0; i < len(buckets) && next == 0; {
		end := i + 1 // behind the buckets that are side by side in the slot
		for end < len(buckets) && buckets[end] == buckets[end-1]+1 && buckets[end].Slot() == buckets[i].Slot() {
			end++
		}
		first, behind := max(from, buckets[i].First()), buckets[end-1]
		i = end
		if first.Bucket() > behind {
			continue
		}
		slot := behind.Slot()
		err := scan(first.inStore(), func(at merkle.Position, key object.Key, o *object.Object) (bool, error) {
			place := placeAt(slot, at)
			switch {
			case place.Bucket() > behind:
				return false, nil
			case len(page) >= PageBytes && place != last:
				next = place
				return false, nil
			}
			last = place
			page = appendObject(page, key, o)
			return true, nil
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return page, next, nil
}

func appendObject(page []byte, key object.Key, o *object.Object) []byte {
	r := Record{Key: key}
	if o.Size() > PageBytes {
		r.Form, r.Object = Large, causal.AppendContext(nil, o.Context)
	} else {
		r.Object = object.Append(nil, o)
	}
	r.Size = len(r.Object)
	return r.Append(page)
}

// Part returns the beginning of the encoding of a part of an object, as kind.Part makes it, and how long all of it is. Piece has the rest of it.
func (m *Moment) Part(key object.Key, hint bool, from, end object.CellName) (piece []byte, size int, next object.CellName, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over {
		return nil, 0, "", ErrGone
	}
	m.part = nil
	err = m.View(key, hint, func(o *object.Object) error {
		if o == nil {
			return fmt.Errorf("%w: %q", errNotHeld, key.Name)
		}
		part, behind := kind.Part(o, from, end, PageBytes)
		m.part, next = object.Append(nil, part), behind
		return nil
	})
	if err != nil {
		return nil, 0, "", err
	}
	size = len(m.part)
	if piece = m.part[:min(size, PageBytes)]; size <= PageBytes {
		m.part = nil
	}
	return piece, size, next, nil
}

var errNotHeld = errors.New("the node did not hold the key")

// Piece is what the encoding that Part was last asked for has from an offset on.
func (m *Moment) Piece(offset int) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over || offset < 0 || offset >= len(m.part) {
		return nil, ErrGone
	}
	piece := m.part[offset:min(len(m.part), offset+PageBytes)]
	if offset+len(piece) == len(m.part) {
		m.part = nil
	}
	return piece, nil
}
