package record

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// An outline is rewritten by every command on its collection, so its numbers have fixed sizes, little-endian:
//
//	Bytes (8), the number of the tree's actors (4), each actor (4)
//	for each type: the type (1), Inexact (1), the newest dot's actor (4) and time (8), Elements (8), Attributes (8)
//
// An actor is 1 plus its index in the context, or 0 for none.
const outlineHead, actorSize, countSize = 12, 4, 30

var le = binary.LittleEndian

func appendOutline(b []byte, o *object.Object) []byte {
	k, actors := o.Outline, CellsOf(o).actors
	b = binary.BigEndian.AppendUint32(b, uint32(outlineHead+len(actors)*actorSize+len(k.Counts)*countSize))
	b = le.AppendUint32(le.AppendUint64(b, uint64(k.Bytes)), uint32(len(actors)))
	for _, a := range actors {
		b = le.AppendUint32(b, numberOf(o.Context, a))
	}
	for i := range k.Counts {
		c := &k.Counts[i]
		b = le.AppendUint32(wire.AppendBool(append(b, byte(c.Kind)), c.Inexact), numberOf(o.Context, c.Newest.Actor))
		b = le.AppendUint64(b, uint64(c.Newest.Time))
		b = le.AppendUint64(le.AppendUint64(b, uint64(c.Elements)), uint64(c.Attributes))
	}
	return b
}

func numberOf(context causal.Context, a causal.Actor) uint32 {
	if i, found := context.Find(a); found {
		return uint32(i + 1)
	}
	return 0
}

func (c *Cells) decodeOutline(b []byte, context causal.Context) bool {
	if len(b) < outlineHead || uint64(le.Uint32(b[8:])) > uint64(len(b)-outlineHead)/actorSize {
		return false
	}
	ok := true
	actor := func(b []byte) (a causal.Actor) {
		if n := le.Uint32(b); n > uint32(len(context)) {
			ok = false
		} else if n > 0 {
			a = context[n-1].Actor
		}
		return a
	}
	k, actors := &c.outline, le.Uint32(b[8:])
	k.Bytes, k.Tree, k.Arena, k.Counts, c.actors = int64(le.Uint64(b)), c, c.arena, c.countBuf[:0], c.actorBuf[:0]
	for b = b[outlineHead:]; actors > 0; actors, b = actors-1, b[actorSize:] {
		c.actors = append(c.actors, actor(b))
	}
	for ; len(b) >= countSize; b = b[countSize:] {
		k.Counts = append(k.Counts, object.KindCount{})
		n := &k.Counts[len(k.Counts)-1]
		n.Kind, n.Inexact = object.Kind(b[0]), b[1] != 0
		n.Newest.Actor, n.Newest.Time = actor(b[2:]), causal.Time(le.Uint64(b[6:]))
		n.Elements, n.Attributes = int64(le.Uint64(b[14:])), int64(le.Uint64(b[22:]))
	}
	return ok && len(b) == 0
}
