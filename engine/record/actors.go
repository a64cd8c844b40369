package record

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// actors is the dictionary with which the versions of a collection's cells are encoded. It is only ever appended to,
// and is stored in the record.
//
// Each version has twice the index of its actor, plus 1 unless it is the last; the time since the actor's birth; the
// payload, with its length unless it is the last. A dot thus takes about 6 bytes instead of 24.
type actors []causal.Actor

// encode appends the versions of a cell, and adds their actors if they are new.
func (all *actors) encode(b []byte, versions []causal.Version) []byte {
	for i := range versions {
		v, more := &versions[i], min(len(versions)-1-i, 1)
		actor := slices.Index(*all, v.Dot.Actor)
		if actor < 0 {
			actor, *all = len(*all), append(*all, v.Dot.Actor)
		}
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(2*actor+more)), uint64(v.Dot.Time-v.Dot.Birth))
		if more > 0 {
			b = binary.AppendUvarint(b, uint64(v.Len()))
		}
		b = mem.Append(b, v.Value())
	}
	return b
}

// decode appends the encoded versions. Their payloads are part of value.
func (all actors) decode(versions []causal.Version, value []byte) []causal.Version {
	for len(value) > 0 {
		versions = append(versions, causal.Version{})
		v, head, n := &versions[len(versions)-1], uint64(value[0]), 1
		if head >= 0x80 {
			head, n = binary.Uvarint(value)
		}
		age, m := wire.LongUvarint(value[n:])
		actor := &all[head/2]
		v.Dot.Actor, v.Dot.Time = *actor, actor.Birth+causal.Time(age)
		if head%2 == 0 {
			v.Payload = value[n+m:]
			break
		}
		r := wire.NewReader(value[n+m:])
		v.Payload = r.Bytes()
		value = r.Rest()
	}
	return versions
}

// versionsIn returns the number of encoded versions, up to 2: a field that was set and then incremented has two.
func versionsIn(value []byte) int { return 1 + int(value[0]%2) }

// newestPayload returns the payload of the last encoded version.
func (all actors) newestPayload(value []byte) []byte {
	if value[0]&0x81 == 0 { // one version, of one of the first actors
		_, size := wire.LongUvarint(value[1:])
		return value[1+size:]
	}
	versions := all.decode(nil, value)
	return versions[len(versions)-1].Payload
}
