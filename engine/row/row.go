package row

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Tags tell the kinds of rows apart.
const (
	TagObject  = 'o'
	TagDue     = 'e'
	TagHint    = 'h'
	tagMeta    = 'm'
	TagSummary = 's'
	TagJournal = 'j'
	TagDropped = 'g'
)

const (
	// CellsPrefix is where the objects end and the cells begin.
	CellsPrefix = "\x40\x00"
	// LocalPrefix leads the keys of what the store knows about itself.
	LocalPrefix = "\xff\xff"
	// ObjectPrefix is how many bytes stand before the name in the key of an object.
	ObjectPrefix  = 2 + 1 + positionBytes + 1
	positionBytes = merkle.PositionBits / 8
)

// ErrCorrupt says that a row is not what this software wrote.
var ErrCorrupt = errors.New("corrupt row")

// Place orders the rows of objects: by slot, then by position.
type Place uint64

// PlaceOf is the place of a key.
func PlaceOf(key object.Key) Place {
	return Place(key.Slot())<<merkle.PositionBits | Place(merkle.PositionOf(key))
}

// Slot is the slot of the place.
func (p Place) Slot() object.Slot { return object.Slot(p >> merkle.PositionBits) }

// Position is the position within the slot.
func (p Place) Position() merkle.Position { return merkle.Position(p & (1<<merkle.PositionBits - 1)) }

// AppendPosition appends where the keys of a slot's objects begin that are at a position or behind it.
func AppendPosition(b []byte, slot object.Slot, at merkle.Position) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(slot))
	b = append(b, TagObject)
	return append(b, byte(at>>40), byte(at>>32), byte(at>>24), byte(at>>16), byte(at>>8), byte(at))
}

// AppendKey appends the key of an object's row.
func AppendKey(b []byte, key object.Key) []byte { return AppendKeyAt(b, PlaceOf(key), key) }

// AppendKeyAt is AppendKey where the place is known.
func AppendKeyAt(b []byte, at Place, key object.Key) []byte {
	b = AppendPosition(b, at.Slot(), at.Position())
	b = append(b, key.DB)
	return append(b, key.Name...)
}

// SplitKey takes the key of an object's row apart.
func SplitKey(b []byte) (slot object.Slot, at merkle.Position, key object.Key, err error) {
	if len(b) < ObjectPrefix || b[2] != TagObject {
		return 0, 0, key, fmt.Errorf("%w: key %x", ErrCorrupt, b)
	}
	for _, c := range b[3 : 3+positionBytes] {
		at = at<<8 | merkle.Position(c)
	}
	key = object.Key{DB: b[ObjectPrefix-1], Name: string(b[ObjectPrefix:])}
	return object.Slot(binary.BigEndian.Uint16(b)), at, key, nil
}

// The format leads every object's row, so that a later version of the software can tell what it reads.
const (
	formatInline  = 1 // epoch, birth, object
	formatOutline = 2 // epoch, birth, what is known of the cells in rows, object without those
	formatPieces  = 3 // the head of a row that is in pieces; in memory one of the others follows
	formatBlocks  = 4 // the head of a row whose text is in blocks, and formatInline without the text
	formatJoined  = 5 // the same in memory, where the text is in the row
	formatDue     = 6 // a deadline, and one of the first two: see AppendDue
)

// dueHead is how many bytes AppendDue appends.
const dueHead = 1 + 8

// AppendDue begins the row of an object that has become due later: it tells under which deadline the store has the key
// among those that expire. Append follows. Where that is the object's own, at is object.NoDeadline and nothing is
// appended.
func AppendDue(b []byte, at int64) []byte {
	if at == object.NoDeadline {
		return b
	}
	return binary.BigEndian.AppendUint64(append(b, formatDue), uint64(at))
}

// DueIn is what AppendDue has appended.
func DueIn(row []byte) int64 {
	if len(row) < dueHead || row[0] != formatDue {
		return object.NoDeadline
	}
	return int64(binary.BigEndian.Uint64(row[1:]))
}

// Append appends the row of an object: format, epoch, birth, object. The epoch says in which run of the store the row
// was written. The birth of a row from an earlier run is void, for the row may have lost its newest writes.
func Append(b []byte, epoch uint64, o *object.Object) []byte {
	format := byte(formatInline)
	if o.Outline != nil {
		format = formatOutline
	}
	b = append(b, format)
	b = binary.AppendUvarint(b, epoch)
	b = binary.BigEndian.AppendUint64(b, uint64(o.Birth))
	if o.Outline != nil {
		b = object.AppendOutline(b, o.Outline)
	}
	return object.AppendInline(b, o)
}

// Parts is a row taken apart.
type Parts struct {
	Epoch    uint64 // it was written in
	Birth    causal.Time
	Outline  *object.Outline // nil when the object has all its cells with it
	Encoding []byte          // of the object
	Cut      int             // bytes that it lacks of long payloads
}

// Split takes the row of an object apart.
func Split(b []byte) (p Parts, err error) {
	if _, ok := PiecesOf(b); ok {
		p.Cut = CutIn(b)
		b = b[PiecesHead:]
	} else if DueIn(b) != object.NoDeadline {
		b = b[dueHead:]
	}
	if len(b) == 0 || b[0] != formatInline && b[0] != formatOutline {
		return p, fmt.Errorf("%w: unknown format", ErrCorrupt)
	}
	epoch, n := binary.Uvarint(b[1:])
	if n <= 0 || len(b) < 1+n+8 {
		return p, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(b))
	}
	p.Epoch, p.Birth, p.Encoding = epoch, causal.Time(binary.BigEndian.Uint64(b[1+n:])), b[1+n+8:]
	if b[0] == formatOutline {
		if p.Outline, p.Encoding, err = object.DecodeOutline(p.Encoding); err != nil {
			return p, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
	}
	return p, nil
}

// Decode reads the row of an object into room, or into memory of its own when there is none. The object shares memory
// with b. Where it has cells in rows, the caller says how they are read.
func Decode(b []byte, epoch uint64, room *object.Room) (*object.Object, error) {
	p, err := Split(b)
	if err != nil {
		return nil, err
	}
	o, err := object.DecodeIn(room, p.Encoding)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if p.Epoch == epoch || mutant.KeepsEpochsAfterCrash {
		o.Birth = p.Birth
	}
	o.Outline, o.Cut = p.Outline, p.Cut
	return o, nil
}
