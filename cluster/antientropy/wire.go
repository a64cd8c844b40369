package antientropy

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The kinds of requests. They are part of the peer protocol.
const (
	// kindGroups asks for a hash over the roots of each group of some slots.
	kindGroups uint8 = 32 + iota
	// kindRoots asks for the roots of some slots.
	kindRoots
	// kindBuckets asks for the trees of a few slots.
	kindBuckets
	// kindLeaves asks for the keys of some buckets, with their digests, a page at a time.
	kindLeaves
	// kindObjects asks for the objects of keys whose digest is still as it was seen.
	kindObjects
	// kindMerge carries objects to merge.
	kindMerge
	// kindAgree asks whether tombstones may be reaped.
	kindAgree
	// kindForget reaps them.
	kindForget
	// kindCover carries objects that the sender is about to drop.
	kindCover
	// kindGive asks for the current objects of keys, regardless of their digests.
	kindGive
	// kindHold asks the peer to sync and to confirm that it is a primary of some slots.
	kindHold
	// kindHints asks whether the peer is about to deliver hints to the sender.
	kindHints
	kindEnd
)

// Handles reports whether requests of this kind are for a Repairer.
func Handles(kind uint8) bool { return kindGroups <= kind && kind < kindEnd }

// Bounds on one message.
const (
	// bucketsAtOnce is the number of slots whose trees are asked for together: 128 bytes each.
	bucketsAtOnce = 256
	// leavesBytes is the size at which a page of leaves is full.
	leavesBytes = 64 << 10
	// objectsAtOnce is the number of keys per request for objects.
	objectsAtOnce = 1024
	// objectsBytes is the size at which a response of objects is full.
	objectsBytes = 256 << 10
	// tombstonesAtOnce is the number of tombstones per request.
	tombstonesAtOnce = 8192
	// tombstonesBytes is the total size of key names at which a request about tombstones is full.
	tombstonesBytes = 1 << 20
)

// ErrMalformed is returned if a peer's message cannot be decoded.
var ErrMalformed = errors.New("malformed message of an exchange")

func readSlots(r *wire.Reader) *engine.SlotSet {
	set := &engine.SlotSet{}
	for i := range set {
		set[i] = r.Uint64()
	}
	return set
}

func appendSlots(b []byte, set *engine.SlotSet) []byte {
	for _, word := range set {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return b
}

// A request for leaves is the start position followed by the ranges, in slot order.
func appendLeavesRequest(b []byte, from Position, ranges []Range) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(from))
	for _, r := range ranges {
		b = binary.BigEndian.AppendUint16(b, uint16(r.Slot))
		b = binary.BigEndian.AppendUint16(b, r.Buckets)
	}
	return b
}

func decodeLeavesRequest(b []byte) (from Position, ranges []Range, err error) {
	r := wire.NewReader(b)
	from = Position(r.Uint64())
	for r.Len() > 0 && len(ranges) < bucketsAtOnce {
		next := Range{Slot: object.Slot(r.Uint16()), Buckets: r.Uint16()}
		if next.Slot >= object.Slots || (len(ranges) > 0 && next.Slot <= ranges[len(ranges)-1].Slot) {
			return 0, nil, ErrMalformed
		}
		ranges = append(ranges, next)
	}
	return from, ranges, r.Err(ErrMalformed)
}

// A response of leaves is the next position followed by each leaf's digest and key. A leaf's position is derived from
// its key.
func appendLeaf(b []byte, l *Leaf) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(l.Digest))
	return wire.AppendKey(b, l.Key)
}

func decodeLeaves(b []byte) (next Position, leaves []Leaf, err error) {
	r := wire.NewReader(b)
	next = Position(r.Uint64())
	for r.Len() > 0 {
		l := Leaf{Digest: causal.Digest(r.Uint64()), Key: r.Key()}
		l.Position = positionOf(l.Key)
		leaves = append(leaves, l)
	}
	return next, leaves, r.Err(ErrMalformed)
}

// A request for objects is a list of keys, each with the digest that was seen of it.
func appendItem(b []byte, key object.Key, d causal.Digest) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(d))
	return wire.AppendKey(b, key)
}

// item is a key with a digest.
type item struct {
	key    object.Key
	digest causal.Digest
}

func decodeItems(b []byte, limit int) ([]item, error) {
	r := wire.NewReader(b)
	var items []item
	for r.Len() > 0 && len(items) < limit {
		d := causal.Digest(r.Uint64())
		items = append(items, item{r.Key(), d})
	}
	return items, r.Err(ErrMalformed)
}

// A response of objects has one of these states per key, and objectHere is followed by the object. It may end early, in
// which case the remaining keys must be requested again.
const (
	objectHere  = 0
	objectNone  = 1 // the replica does not have the key
	objectMoved = 2 // it has changed since, or is in doubt
	objectLarge = 3 // it is too large for a message
)

// foundObject is a replica's response for one key.
type foundObject struct {
	state  byte
	object *object.Object
}

func decodeObjects(b []byte, asked int) ([]foundObject, error) {
	r := wire.NewReader(b)
	var out []foundObject
	for r.Len() > 0 && len(out) < asked {
		f := foundObject{state: r.Byte()}
		switch f.state {
		case objectHere:
			var err error
			if f.object, err = object.Decode(append([]byte(nil), r.Bytes()...)); err != nil {
				return nil, err
			}
			if len(f.object.Context) == 0 {
				return nil, ErrMalformed
			}
		case objectNone, objectMoved, objectLarge:
		default:
			return nil, ErrMalformed
		}
		out = append(out, f)
	}
	if len(out) == 0 {
		return nil, ErrMalformed
	}
	return out, r.Err(ErrMalformed)
}
