package backup

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// part is the encoding of a part of an object. The bytes of a long string stay in the store, and are read for each
// piece.
type part struct {
	key           object.Key
	hint          bool
	before, after []byte // see object.EncodeAroundText
	text          int    // the length of the string between them
}

func (p *part) size() int { return len(p.before) + p.text + len(p.after) }

// Part encodes a part of an object, as made by kind.Part, and returns the first piece of the encoding and its total
// size. Piece returns the remainder.
func (m *Snapshot) Part(
	key object.Key, hint bool, from, end object.CellName,
) (piece []byte, size int, next object.CellName, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, 0, "", ErrGone
	}
	m.part = nil
	p := &part{key: key, hint: hint}
	err = m.View(key, hint, func(o *object.Object) error {
		if o == nil {
			return fmt.Errorf("%w: %q", errNotHeld, key.Name)
		}
		o, next = kind.Part(o, from, end, PageBytes)
		p.before, p.after = object.EncodeAroundText(o)
		if text := o.Text(); text != nil {
			p.text = text.Len()
		}
		return nil
	})
	if err != nil {
		return nil, 0, "", err
	}
	m.part = p
	piece, err = m.piece(0)
	return piece, p.size(), next, err
}

var errNotHeld = errors.New("the node did not hold the key")

// Piece returns up to a page of the latest Part's encoding, starting at offset.
func (m *Snapshot) Piece(offset int) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.part == nil || offset < 0 || offset >= m.part.size() {
		return nil, ErrGone
	}
	return m.piece(offset)
}

func (m *Snapshot) piece(offset int) (piece []byte, err error) {
	p := m.part
	end := min(p.size(), offset+PageBytes)
	if end == p.size() {
		m.part = nil
	}
	// overlap returns the range of the piece within a section of the encoding.
	overlap := func(start, length int) (from, to int) {
		return min(max(offset-start, 0), length), min(max(end-start, 0), length)
	}
	from, to := overlap(0, len(p.before))
	piece = append(make([]byte, 0, end-offset), p.before[from:to]...)
	if from, to := overlap(len(p.before), p.text); from < to {
		err = m.View(p.key, p.hint, func(o *object.Object) error {
			for _, block := range o.Cell(object.ValueCell).Versions[0].Text.Pieces(from, to) {
				piece = append(piece, block...)
			}
			return nil
		})
	}
	from, to = overlap(len(p.before)+p.text, len(p.after))
	return append(piece, p.after[from:to]...), err
}
