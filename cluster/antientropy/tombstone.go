package antientropy

import (
	"encoding/binary"
	"hash/maphash"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A kindAgree request is the ring version followed by the tombstones, as items. The response is the responder's maximum
// message age in milliseconds, followed by one of these states per tombstone.
const (
	agreeHolds   = 0 // the node holds this tombstone
	agreeNothing = 1 // not a primary and without the key; followed by Store.KeyChanged
	agreeDiffers = 2 // the node holds another version, or is a primary without the key
	agreeHints   = 3 // the node has a hint of the key
)

func appendAgreeRequest(ring uint64, items []item) []byte {
	return appendItems(binary.BigEndian.AppendUint64(nil, ring), items)
}

func appendItems(b []byte, items []item) []byte {
	for _, i := range items {
		b = appendItem(b, i.key, i.digest)
	}
	return b
}

func decodeAgreeRequest(b []byte) (ring uint64, items []item, err error) {
	r := wire.NewReader(b)
	ring = r.Uint64()
	if r.Failed() {
		return 0, nil, ErrMalformed
	}
	items, err = decodeItems(r.Rest(), tombstonesAtOnce)
	return ring, items, err
}

// vote is one node's response to kindAgree.
type vote struct {
	oldest time.Duration
	states []state
}

type state struct {
	state   byte
	changed uint64 // set for agreeNothing
}

func (o *vote) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(o.oldest.Milliseconds()))
	for _, s := range o.states {
		b = append(b, s.state)
		if s.state == agreeNothing {
			b = binary.BigEndian.AppendUint64(b, s.changed)
		}
	}
	return b
}

// maxOldest caps the message age that a node may report, so that one bad response cannot stall reaping for long.
const maxOldest = 2 * time.Hour

func decodeVote(b []byte, asked int) (*vote, error) {
	r := wire.NewReader(b)
	oldest := r.Uint64()
	if oldest > uint64(maxOldest.Milliseconds()) {
		return nil, ErrMalformed
	}
	o := &vote{oldest: time.Duration(oldest) * time.Millisecond, states: make([]state, asked)}
	for i := range o.states {
		s := &o.states[i]
		s.state = r.Byte()
		switch s.state {
		case agreeNothing:
			s.changed = r.Uint64()
		case agreeHolds, agreeDiffers, agreeHints:
		default:
			return nil, ErrMalformed
		}
	}
	return o, r.Err(ErrMalformed)
}

// verdict decides from all votes whether tombstone i may be reaped. If not, held is the reason.
func verdict(votes []*vote, i int, without Rule) (held Reason, reap bool) {
	for _, o := range votes {
		switch o.states[i].state {
		case agreeHints:
			return HeldHints, false
		case agreeDiffers:
			if without&RuleSame == 0 {
				return HeldDiffers, false
			}
		}
	}
	return 0, true
}

// fingerprint hashes every node's state of tombstone i, which must be the same in both polls. On a node without the key
// that includes a count of its changes, because it might have received an old object in between and passed it on.
func fingerprint(votes []*vote, i int) (sum uint64) {
	for _, o := range votes {
		sum = maphash.Comparable(fingerprintSeed, [...]uint64{sum, uint64(o.states[i].state), o.states[i].changed})
	}
	return sum
}

var fingerprintSeed = maphash.MakeSeed()

// forgetTxn erases a tombstone on its shard, if it is unchanged.
type forgetTxn struct{ item }

// isTombstone reports whether o is the item's tombstone.
func (i *item) isTombstone(o *object.Object) bool {
	return o != nil && o.Tombstone() && o.Context.Digest() == i.digest
}

// Keys implements engine.Keyed for the functions on an item.
func (i *item) Keys(yield func(object.Key) bool) { yield(i.key) }
