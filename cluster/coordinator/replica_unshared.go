package coordinator

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A whole object contains the changes of all commands on its key. While only this store holds a change with a request
// id, no other store may receive the change without the id. So the id is piggybacked on objects that are sent for other
// commands.

// settleUnshared records that the changes of some commands have been resolved: rolled back or kept.
func (rep *replica) settleUnshared(keys map[dedup.RequestID][]object.Key) {
	each := func(f func(object.Key, dedup.RequestID)) {
		for reqID, own := range keys {
			for _, key := range own {
				f(key, reqID)
			}
		}
	}
	each(rep.unshared.Settle)
	time.AfterFunc(2*rememberEffects, func() {
		each(func(key object.Key, reqID dedup.RequestID) { rep.unshared.Expire(key, reqID) })
	})
}

// piggyback returns the ids to send with an object for the command own, or nil.
func (rep *replica) piggyback(at peerKey, encoding []byte, own dedup.RequestID) *dedup.Piggyback {
	r := rep.unshared.Piggyback(at.key, encoding, own, string(at.peer))
	if r == nil || rep.speaksV4(at.peer) || mutant.OmitsPiggybackedIDs {
		return nil
	}
	return r
}

// effectOfDelta returns the metadata to send with a delta from the backlog.
func (rep *replica) effectOfDelta(at peerKey, delta []byte) effect {
	if !rep.unshared.Has(at.key) || rep.speaksV4(at.peer) {
		return effect{}
	}
	d, err := object.DecodeDelta(delta)
	if err != nil {
		return effect{} // the peer refuses it
	}
	by := rep.unshared.EffectOf(at.key, d.Dot)
	return effect{reqID: by.ID, reply: by.Reply}
}

// piggybackResets holds the keys for which one reply reported missed piggybacked ids.
type piggybackResets map[object.Key]bool

// note makes the next object of a key list all its ids again. It acts once per key.
func (u *piggybackResets) note(rep *replica, peer ring.NodeID, key object.Key) {
	if (*u)[key] {
		return
	}
	if *u == nil {
		*u = piggybackResets{}
	}
	(*u)[key] = true
	rep.unshared.ResetPeer(key, string(peer))
}

// appendPiggyback appends a flag byte, After if the flag is set, and a counted list of request ids with their replies.
func appendPiggyback(b []byte, r *dedup.Piggyback) []byte {
	b = wire.AppendBool(b, r.After.IsSet())
	if r.After.IsSet() {
		b = appendRequestID(b, r.After)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Effects)))
	for _, e := range r.Effects {
		b = wire.AppendBytes(appendRequestID(b, e.ID), e.Reply)
	}
	return b
}

func readPiggyback(r *wire.Reader) *dedup.Piggyback {
	piggyback := &dedup.Piggyback{After: readOptionalRequestID(r)}
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		piggyback.Effects = append(piggyback.Effects, dedup.Effect{ID: readRequestID(r), Reply: r.Bytes()})
	}
	return piggyback
}

// A change with a request id may be rolled back for as long as only this store holds it. A response or a read that
// exposes such a change waits until another store has it.

// exposed is the version of a key that a response reveals.
type exposed struct {
	key     object.Key
	context causal.Context // nil means everything that the store has
}

// whenShared calls then once, when every exposed change is held by another store or was rolled back. then must not
// block.
func (rep *replica) whenShared(all []exposed, then func(kept bool)) {
	var left atomic.Int32
	var rolledBack atomic.Bool
	one := func(kept bool) {
		if !kept {
			rolledBack.Store(true)
		}
		if left.Add(-1) == 0 {
			then(!rolledBack.Load())
		}
	}
	left.Store(int32(len(all)))
	for _, s := range all {
		if waits := rep.unshared.Await(s.key, s.context, one); !waits {
			one(true)
		}
	}
}

// awaitShared is whenShared with a timeout, after which the changes count as kept.
func (rep *replica) awaitShared(all []exposed, longest time.Duration, then func(kept bool)) {
	timer := time.AfterFunc(longest, func() { then(true) })
	rep.whenShared(all, func(kept bool) {
		if timer.Stop() {
			then(kept)
		}
	})
}

// unsharedOf returns the keys of some commands that have unshared changes.
func (rep *replica) unsharedOf(commands []*Command) (all []exposed) {
	for i := 0; i < len(commands) && rep.unshared.Any(); i++ {
		for key := range commands[i].Keys {
			if rep.unshared.Has(key) {
				all = append(all, exposed{key: key})
			}
		}
	}
	return all
}

// respondWhenShared responds to a coordinator once the exposed changes are shared, and refuses if any was rolled back.
func (rep *replica) respondWhenShared(request *transport.Request, status uint8, reply []byte, all []exposed) {
	if len(all) == 0 || mutant.ShowsUnreplicated {
		rep.respond(request, status, reply)
		return
	}
	reply = bytes.Clone(reply) // the caller reuses its buffer
	rep.whenShared(all, func(kept bool) {
		if kept {
			rep.respond(request, status, reply)
		} else {
			request.Respond(StatusRefused)
		}
	})
}
