package transfer

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A request of Copies begins with what it wants:
//
//	copyOpen   database, name                                       the answer is id and context; nothing when nothing is known
//	copyPage   id, the name of the first cell                       cells, the name to go on from, its length (4), whether there is more (1)
//	copyDrop   id                                                   nothing
//	copyTake   database, name with its length, context              taken or underWay
const (
	copyOpen = iota
	copyPage
	copyDrop
	copyTake
)

// The answers to copyTake.
const (
	underWay = 0 // ask again
	taken    = 1 // the store covers the context
)

// copyRequest is a request, taken apart.
type copyRequest struct {
	what    byte
	key     object.Key
	context causal.Context
	id      uint64
	from    object.CellName
}

func openRequest(key object.Key) []byte { return append([]byte{copyOpen, key.DB}, key.Name...) }

func pageRequest(id uint64, from object.CellName) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{copyPage}, id), from...)
}

func dropRequest(id uint64) []byte { return binary.BigEndian.AppendUint64([]byte{copyDrop}, id) }

func takeRequest(key object.Key, context causal.Context) []byte {
	b := binary.AppendUvarint([]byte{copyTake, key.DB}, uint64(len(key.Name)))
	return causal.AppendContext(append(b, key.Name...), context)
}

func decodeRequest(b []byte) (r copyRequest, err error) {
	if len(b) < 2 {
		return r, ErrMalformed
	}
	r.what = b[0]
	switch r.what {
	case copyOpen:
		r.key = object.Key{DB: b[1], Name: string(b[2:])}
	case copyPage, copyDrop:
		if len(b) < 1+8 || r.what == copyDrop && len(b) > 1+8 {
			return r, ErrMalformed
		}
		r.id, r.from = binary.BigEndian.Uint64(b[1:]), object.CellName(b[1+8:])
	case copyTake:
		name, rest, err := cut(b[2:])
		if err != nil {
			return r, err
		}
		r.key = object.Key{DB: b[1], Name: string(name)}
		if r.context, rest, err = causal.DecodeContext(nil, rest); err != nil || len(rest) > 0 {
			return r, ErrMalformed
		}
	default:
		return r, ErrMalformed
	}
	return r, nil
}

func appendOpened(b []byte, id uint64, context causal.Context) []byte {
	return causal.AppendContext(binary.BigEndian.AppendUint64(b, id), context)
}

func decodeOpened(b []byte) (id uint64, context causal.Context, err error) {
	if len(b) < 8 {
		return 0, nil, ErrMalformed
	}
	context, rest, err := causal.DecodeContext(nil, b[8:])
	if err != nil || len(rest) > 0 || len(context) == 0 {
		return 0, nil, ErrMalformed
	}
	return binary.BigEndian.Uint64(b), context, nil
}

// encodePage puts what is known of a page behind its cells: there they need not be copied.
func encodePage(cells []byte, next object.CellName, more bool) []byte {
	b := append(cells, next...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(next)))
	if more {
		return append(b, 1)
	}
	return append(b, 0)
}

func decodePage(b []byte) (p page) {
	const tail = 4 + 1
	if len(b) < tail {
		return page{err: ErrMalformed}
	}
	more, b := b[len(b)-1], b[:len(b)-1]
	length, b := int64(binary.BigEndian.Uint32(b[len(b)-4:])), b[:len(b)-4]
	if more > 1 || length > int64(len(b)) {
		return page{err: ErrMalformed}
	}
	at := len(b) - int(length)
	if more == 1 && at == 0 {
		return page{err: ErrMalformed} // else pages that bring nothing could go on for ever
	}
	return page{cells: b[:at:at], next: object.CellName(b[at:]), more: more == 1}
}
