package disk

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/mem"
)

// Whole is a row that the iterator has come to, with its pieces as they were at the same moment. A row in one piece is
// returned as it is, and shares memory with the iterator.
func (i *Iterator) Whole(slot object.Slot, stored []byte) ([]byte, error) {
	p, ok := row.PiecesOf(stored)
	if !ok {
		return stored, nil
	}
	return i.AppendPieces(mem.Uninitialized(len(stored)+p.Size), p, slot, stored)
}

// AppendPieces appends the whole of a row in pieces, or with a text in blocks, with its head. It is as it would be in
// one piece.
func (i *Iterator) AppendPieces(b []byte, p row.Pieces, slot object.Slot, stored []byte) ([]byte, error) {
	g := row.Generation{Slot: slot, At: p.Generation}
	if p.Text {
		return i.appendText(b, p, g, stored)
	}
	parts, err := i.Iter(g.AppendPiece(nil, 0), g.End())
	if err != nil {
		return b, err
	}
	b = p.AppendHead(b)
	left, number := p.Size, 0
	var key []byte
	for ok := parts.First(); ok && err == nil; ok = parts.Next() {
		var piece []byte
		piece, err = parts.Row()
		left -= len(piece)
		if key = g.AppendPiece(key[:0], number); err == nil && (left < 0 || !bytes.Equal(parts.Key(), key)) {
			err = fmt.Errorf("%w: another piece than the next", row.ErrCorrupt)
		}
		b = mem.Append(b, piece)
		number++
	}
	if err = errors.Join(err, parts.Close()); err == nil && left > 0 {
		err = fmt.Errorf("%w: %d bytes of pieces are missing", row.ErrCorrupt, left)
	}
	return b, err
}

// Object reads the object of a key, nil when there is none. The iterator has no bounds. It has memory of its own.
func (i *Iterator) Object(key object.Key, epoch uint64) (*object.Object, error) {
	name := row.AppendKey(nil, key)
	if !i.Seek(name) || !bytes.Equal(i.Key(), name) {
		return nil, i.Error()
	}
	stored, err := i.Row()
	if err != nil {
		return nil, err
	}
	if _, ok := row.PiecesOf(stored); ok {
		stored, err = i.Whole(key.Slot(), stored)
	} else {
		stored = bytes.Clone(stored)
	}
	if err != nil {
		return nil, err
	}
	return row.Decode(stored, epoch, nil)
}
