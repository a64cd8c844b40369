package antientropy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Serve handles a peer's request of a kind that Handles accepts. age is the time since it was sent.
func (r *Repairer) Serve(from ring.NodeID, kind uint8, payload []byte, age time.Duration) ([]byte, error) {
	table := r.o.Ring()
	set := r.shared.own(table)
	if _, known := table.Index(from); !known {
		set = &engine.SlotSet{}
	}
	switch kind {
	case kindGroups, kindRoots, kindBuckets, kindLeaves:
		return respond(r.view, kind, payload, set.Has)
	case kindObjects, kindGive:
		return r.serveObjects(payload, set, kind == kindGive)
	case kindMerge, kindCover:
		if age > r.o.Settings().Timeout {
			return nil, ErrTooOld
		}
		if kind == kindCover {
			return nil, r.serveCover(payload, set)
		}
		return r.serveMerge(from, payload, set)
	case kindHold:
		return r.serveHold(payload, set)
	case kindHints:
		return r.serveHints(from), nil
	case kindAgree:
		return r.serveAgree(payload)
	case kindForget:
		return r.serveForget(payload)
	default:
		return nil, fmt.Errorf("%w: kind %d", ErrMalformed, kind)
	}
}

// serveObjects responds with the objects of the keys whose digest is unchanged or, if all is set, of every key.
func (r *Repairer) serveObjects(payload []byte, set *engine.SlotSet, all bool) ([]byte, error) {
	items, err := decodeItems(payload, objectsAtOnce)
	if err != nil {
		return nil, err
	}
	var out, encoded []byte
	for _, i := range items {
		if !set.Has(i.key.Slot()) {
			return nil, ErrNotShared
		}
		if len(out) >= objectsBytes {
			break
		}
		own, err := r.o.Store.Whole(i.key)
		switch {
		case errors.Is(err, engine.ErrTooLarge):
			out = append(out, objectLarge)
		case err != nil:
			return nil, err
		case !all && (digestOf(own) != i.digest || r.o.InDoubt(i.key)):
			out = append(out, objectMoved)
		case own == nil:
			out = append(out, objectNone)
		default:
			encoded = object.Append(encoded[:0], own)
			out = append(out, objectHere)
			out = wire.AppendBytes(out, encoded)
		}
	}
	return out, nil
}

// serveMerge merges the objects that a peer has sent, and responds with the number that it has refused.
func (r *Repairer) serveMerge(from ring.NodeID, payload []byte, set *engine.SlotSet) ([]byte, error) {
	items, err := decodeMerge(payload, set)
	if err != nil {
		return nil, err
	}
	r.stats.received.Add(uint64(len(items)))
	if err := r.merge(from, items); err != nil {
		return nil, err
	}
	return binary.AppendUvarint(nil, countRefused(items)), nil
}

// decodeMerge decodes a page of objects, which must all be in slots of set.
func decodeMerge(payload []byte, set *engine.SlotSet) ([]*PageItem, error) {
	_, items, err := DecodePage(payload)
	if err != nil {
		return nil, err
	}
	for _, i := range items {
		if !set.Has(i.Key.Slot()) {
			return nil, ErrNotShared
		}
		if len(i.Object.Context) == 0 {
			return nil, ErrMalformed
		}
	}
	return items, nil
}
