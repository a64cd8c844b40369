package btree

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/internal/mem"
)

// rowBuffer has room for any row without a large entry or an overlong tail.
type rowBuffer [2 * maxBytes]byte

var rowBuffers = sync.Pool{New: func() any { return new(rowBuffer) }}

// load reads an evicted page. mini is its mini-page, or nil. If only one key is needed, the result may be a mini-page
// that has it.
func (f *File) load(n *node, mini *page, only *string) *page {
	f.UsesSinceRead.Store(0)
	buf := rowBuffers.Get().(*rowBuffer)
	defer rowBuffers.Put(buf)
	p, err := f.readCurrent(buf[:0], n, mini)
	switch {
	case err != nil:
	case only != nil && p.leaf() && n.id != rootID && f.pool.short() && mini.hasRoom(p, *only):
		p = mini.with(p, *only)
	case len(p.data) <= len(buf): // a longer row has its own memory
		p.data = mem.Append(nil, p.data)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if loaded := n.page.Load(); !loaded.evicted() {
		return loaded // the node may have been retired meanwhile, and its row overwritten
	}
	if err != nil {
		return f.unreadable(n.id, err)
	}
	// An inner page always stays, because all versions must share the nodes of its children.
	if p.leaf() && (f.dropped || !f.pool.Admit()) {
		return p
	}
	grown := p.size()
	if old := n.page.Swap(p); old != nil {
		grown -= old.size()
	}
	if !f.dropped {
		f.account(grown)
	}
	return p
}

// readCurrent returns a node's page with the unsaved changes of its mini-page, which may be nil.
func (f *File) readCurrent(buf []byte, n *node, mini *page) (*page, error) {
	if mini == nil || n.saved.Load() {
		return f.read(buf, f.pool.Read, n.id, nil)
	}
	f.pool.Dirtied.Tails.Add(1)
	p, err := f.read(buf, f.pool.Read, n.id, mini.tail.unsaved)
	if err == nil {
		p.tail = cmp.Or(p.tail, &tail{})
		p.tail.unsaved = slices.Clip(mini.tail.unsaved)
	}
	return p, err
}

// loadArchived reads a page of an old version, which is not cached: see Checkpoint.Archive.
func (f *File) loadArchived(n *node, placeholder *page) *page {
	p, err := f.read(nil, placeholder.archive, n.id, placeholder.tail.value().unsaved)
	if now := n.page.Load(); now != placeholder { // the row may have been overwritten
		return f.loadArchived(n, now)
	}
	if err != nil {
		return f.unreadable(n.id, err)
	}
	return p
}

func (f *File) unreadable(id PageID, err error) *page {
	f.pool.Fail(fmt.Errorf("page %x of tree %x: %w", id, f.id, err))
	return &page{}
}

// read returns a stored page with further changes applied. Its data is appended to buf.
func (f *File) read(buf []byte, from Source, id PageID, unsaved []byte) (*page, error) {
	if from == nil {
		return &page{}, nil
	}
	b, err := from(buf, f.id, id)
	switch {
	case err != nil:
		return nil, err
	case b == nil && id == rootID:
		f.rootRead.Store(true)
		return &page{}, nil
	case b == nil:
		return nil, errMissing
	case id == rootID:
		var h rootHeader
		h, b = cutRootHeader(b)
		f.lastStored.CompareAndSwap(0, h.lastID)
		f.lastID.CompareAndSwap(0, h.lastID)
		f.stamp.CompareAndSwap(0, h.stamp)
		f.rootRead.Store(true)
	}
	return decodePage(append(b, unsaved...))
}
