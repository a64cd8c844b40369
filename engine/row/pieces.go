package row

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Pieces is the head of a long row, or of one with a text in blocks.
//
// A long row is written in pieces. Storage copies a row several times on its way to the lowest level, each time
// in one go. The garbage collector cannot stop the process during a copy, and a batch has to be in memory as a whole.
//
// The pieces are rows of a generation, as cells are. They are written in batches of their own, before the batch that
// has the object's row. Only that batch makes something of them. A note says of those that a crash leaves that they are
// to be dropped.
//
// In memory the whole row follows the head, so that the applier knows which pieces go when it replaces the row. In the
// store the row of the object without its long payloads follows: a scan of keys reads no pieces.
//
// A text that is changed in parts has its blocks in the place of pieces. They stay when the row is replaced, but for
// those that are different. What lacks of a block is zeros.
type Pieces struct {
	Generation causal.Time
	Size       int // of the row, without the head, or of the text
	Digest     causal.Digest
	Text       bool
}

const (
	// PiecesHead is how many bytes the head takes.
	PiecesHead = 1 + 3*8
	// pieceName leads the name of a piece, before its number. No cell and no derived row has such a name.
	pieceName = '\xff'
	// LongPayload is how long payloads are that the object's own row leaves out.
	LongPayload = 1 << 10
	// PiecesOfRow is how many pieces there are of a row that is just too long for one.
	PiecesOfRow = 4
)

// AppendHead appends the head of a row as it is in memory.
func (p Pieces) AppendHead(b []byte) []byte {
	if p.Text {
		return p.appendHead(b, formatJoined)
	}
	return p.appendHead(b, formatPieces)
}

// AppendText appends the row of an object with a text in blocks, as it is in the store.
func (p Pieces) AppendText(b []byte, epoch uint64, o *object.Object) []byte {
	return Append(p.appendHead(b, formatBlocks), epoch, Cut(o, math.MaxInt))
}

func (p Pieces) appendHead(b []byte, format byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, format), uint64(p.Generation))
	b = binary.BigEndian.AppendUint64(b, uint64(p.Size))
	return binary.BigEndian.AppendUint64(b, uint64(p.Digest))
}

// PiecesOf reads the head of a row. It reports false for a row that is in one piece.
func PiecesOf(row []byte) (p Pieces, ok bool) {
	if len(row) < PiecesHead || row[0] < formatPieces || row[0] > formatJoined {
		return p, false
	}
	return Pieces{
		Generation: causal.Time(binary.BigEndian.Uint64(row[1:])),
		Size:       int(binary.BigEndian.Uint64(row[9:])),
		Digest:     causal.Digest(binary.BigEndian.Uint64(row[17:])),
		Text:       row[0] != formatPieces,
	}, true
}

// AppendPiece appends the key of a piece.
func (g Generation) AppendPiece(b []byte, number int) []byte {
	b = append(g.AppendPrefix(b), pieceName)
	return binary.BigEndian.AppendUint32(b, uint32(number))
}

// CutIn is how many bytes a row has less than it has in memory.
func CutIn(row []byte) int {
	p, ok := PiecesOf(row)
	switch {
	case !ok || row[0] == formatJoined:
		return 0
	case p.Text:
		return p.Size
	}
	return p.Size - (len(row) - PiecesHead)
}

// Cut is the object without texts, and without payloads that are longer than so many bytes.
func Cut(o *object.Object, most int) *object.Object {
	out := *o
	out.Cells = slices.Clone(o.Cells)
	for i := range out.Cells {
		c := &out.Cells[i]
		for j := range c.Versions {
			if v := &c.Versions[j]; v.Text != nil || len(v.Payload) > most {
				c.Versions = slices.Clone(c.Versions)
				c.Versions[j] = causal.Version{Dot: v.Dot}
			}
		}
	}
	return &out
}
