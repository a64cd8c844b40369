package btree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/kindredkv/kindred/internal/mem"
)

// ErrCorrupt means that a stored page is malformed or missing.
var ErrCorrupt = errors.New("corrupt page")

var errMissing = fmt.Errorf("%w: its row is missing", ErrCorrupt)

// rootHeader precedes the page in a root's row. Each field takes 8 bytes, but stamp only if lastID has the bit stamped.
type rootHeader struct{ lastID, stamp uint64 }

const stamped = 1 << 63

func (h rootHeader) appendTo(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, h.lastID|stamped), h.stamp)
}

// cutRootHeader splits a root's row. If that is too short, the page is empty, which decodePage refuses.
func cutRootHeader(row []byte) (h rootHeader, page []byte) {
	if len(row) < 8 {
		return h, nil
	}
	switch first := binary.LittleEndian.Uint64(row); {
	case first&stamped == 0:
		return rootHeader{lastID: first}, row[8:]
	case len(row) >= 16:
		return rootHeader{first &^ stamped, binary.LittleEndian.Uint64(row[8:])}, row[16:]
	}
	return h, nil
}

// appendPage appends the stored form of a page: the numbers of entries and of children (one byte each), the id and the
// count of each child (8 bytes each), and the entries in key order.
func appendPage(b []byte, p *page) []byte {
	p.prefetchData()
	b = append(b, byte(len(p.slots)), byte(len(p.children)))
	for _, c := range p.children {
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(c.id)), uint64(c.count))
	}
	for i := range p.slots {
		b = mem.Append(b, p.encoded(i))
	}
	return b
}

// decodePage is the inverse of appendPage, and applies a tail that follows. The page keeps b, with its capacity.
func decodePage(b []byte) (*page, error) {
	if len(b) < 2 {
		return nil, ErrCorrupt
	}
	entries, children := int(b[0]), int(b[1])
	b = b[2:]
	if (children > 0 && children != entries+1) || len(b) < 16*children {
		return nil, ErrCorrupt
	}
	p := &page{slots: make([]slot, entries)}
	for range children {
		id, count := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
		p.children = append(p.children, child{storedNode(PageID(id)), int64(count)})
		b = b[16:]
	}
	p.data, p.wide = b, len(b) > int(maxOffset)
	for i := range p.slots {
		size, ok := measureEntry(b[p.live:])
		p.slots[i] = slot(p.live)
		if !ok || uint64(p.live) > math.MaxUint32 || (i > 0 && p.key(i-1) >= p.key(i)) {
			return nil, ErrCorrupt
		}
		p.live += size
	}
	p.index()
	if valid := p.live == len(b) || (p.leaf() && p.applyTail()); !valid {
		return nil, ErrCorrupt
	}
	return p, nil
}

// measureEntry returns the size of the entry at the start of b, or false if it is incomplete.
func measureEntry(b []byte) (size int, ok bool) {
	at := 0
	for range 2 {
		length, n := binary.Uvarint(b[at:])
		if n <= 0 || length > uint64(len(b)) {
			return 0, false
		}
		at += n
		size += n + int(length)
	}
	return size, size <= len(b)
}
