package legacy

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// derivedStart is the first name in a generation that is not a cell's.
const derivedStart = "\xf0"

// source reads one object. Its cells and blocks are streamed, so they may exceed memory.
type source struct {
	rows scanner
	slot object.Slot

	object *object.Object // without the cells that have rows
	cells  uint64         // their generation, or 0
	pieces pieces
	bytes  int64 // read from other rows than the object's
	err    error // of reading blocks
}

// open decodes the object's row, which must stay valid while the source is used.
func (s *source) open(row []byte) (err error) {
	if s.pieces, row = splitPieces(row); s.pieces.kind == rowPieces {
		if row, err = s.joinPieces(); err != nil {
			return err
		}
	}
	if s.object, s.cells, err = decodeRow(row); err != nil || s.pieces.kind != rowBlocks {
		return err
	}
	if ok := s.object.PutText(mem.NewText(s.pieces.generation, int(s.pieces.size), s)); !ok {
		return fmt.Errorf("%w: blocks without a string", disk.ErrCorrupt)
	}
	return nil
}

func (s *source) joinPieces() (row []byte, err error) {
	s.Blocks(0, int(min(s.pieces.size, 1<<30)), func(_ int, piece []byte) bool {
		row = mem.Append(row, piece)
		return true
	})
	if s.err == nil && uint64(len(row)) != s.pieces.size {
		return nil, fmt.Errorf("%w: pieces have %d of %d bytes", disk.ErrCorrupt, len(row), s.pieces.size)
	}
	return row, s.err
}

// Blocks implements mem.BlockSource.
func (s *source) Blocks(from, to int, visit func(number int, block []byte) bool) {
	prefix := generationStart(s.slot, s.pieces.generation) + "\xff"
	keyOf := func(number int) []byte { return binary.BigEndian.AppendUint32([]byte(prefix), uint32(number)) }
	s.err = cmp.Or(s.err, s.rows.Scan(keyOf(from), keyOf(to), func(key, block []byte) bool {
		s.bytes += int64(len(block))
		return visit(int(binary.BigEndian.Uint32(key[len(key)-4:])), block)
	}))
}

// eachCell visits all cells of an object that has cells in rows. A cell is valid only during the call.
func (s *source) eachCell(visit func(*object.Cell) error) error {
	for i := range s.object.Cells {
		if err := visit(&s.object.Cells[i]); err != nil {
			return err
		}
	}
	var cell object.Cell
	prefix := generationStart(s.slot, s.cells)
	return each(s.rows, prefix, prefix+derivedStart, func(key, value []byte) (err error) {
		s.bytes += int64(len(key) + len(value))
		cell.Name = object.CellName(key[len(prefix):])
		if cell.Versions, err = object.DecodeVersionsIn(cell.Versions, value); err != nil {
			return fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
		}
		return visit(&cell)
	})
}

// Block implements mem.BlockSource.
func (s *source) Block(number int) (found []byte) {
	s.Blocks(number, number+1, func(_ int, block []byte) bool {
		found = append(found, block...)
		return false
	})
	return found
}
