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

// A whole object has the changes of all commands on its key. While only this store holds the change of a marked
// command, no other may get it without the mark. So objects that are sent for other commands name such commands as
// riders.

// settleUnshared notes that this store has taken back the changes of some commands, or keeps them.
func (rep *replica) settleUnshared(keys map[dedup.Mark][]object.Key) {
	each := func(f func(object.Key, dedup.Mark)) {
		for mark, own := range keys {
			for _, key := range own {
				f(key, mark)
			}
		}
	}
	each(rep.unshared.Settle)
	time.AfterFunc(2*rememberEffects, func() {
		each(func(key object.Key, mark dedup.Mark) { rep.unshared.Expire(key, mark) })
	})
}

// riders are those of an object that a peer is sent for a command, nil for none.
func (rep *replica) riders(at place, encoding []byte, own dedup.Mark) *dedup.Riders {
	r := rep.unshared.Riders(at.key, encoding, own, string(at.peer))
	if r == nil || !rep.Peers.SpeaksV20(string(at.peer)) || mutant.HidesRiders {
		return nil
	}
	return r
}

// maker is what a peer is told with a delta from the backlog.
func (rep *replica) maker(at place, delta []byte) effect {
	if !rep.unshared.Has(at.key) || !rep.Peers.SpeaksV20(string(at.peer)) {
		return effect{}
	}
	d, err := object.DecodeDelta(delta)
	if err != nil {
		return effect{} // the peer refuses it
	}
	by := rep.unshared.By(at.key, d.Dot)
	return effect{mark: by.Mark, reply: by.Reply}
}

// untold are the keys of one reply for which the peer has missed some riders.
type untold map[object.Key]bool

// note has the next object of a key name all its riders, once for each key.
func (u *untold) note(rep *replica, peer ring.NodeID, key object.Key) {
	if (*u)[key] {
		return
	}
	if *u == nil {
		*u = untold{}
	}
	(*u)[key] = true
	rep.unshared.Untell(key, string(peer))
}

// Riders are a byte that says whether a mark follows, that mark, and a number of marks with their replies.
func appendRiders(b []byte, r *dedup.Riders) []byte {
	b = wire.AppendBool(b, r.After.Marked())
	if r.After.Marked() {
		b = appendMark(b, r.After)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Effects)))
	for _, e := range r.Effects {
		b = wire.AppendBytes(appendMark(b, e.Mark), e.Reply)
	}
	return b
}

func readRiders(r *wire.Reader) *dedup.Riders {
	riders := &dedup.Riders{After: readOptionalMark(r)}
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		riders.Effects = append(riders.Effects, dedup.Effect{Mark: readMark(r), Reply: r.Bytes()})
	}
	return riders
}

// The change of a marked command may be taken back for as long as only this store holds it. An answer or a read that
// has seen such a change waits until another store has it.

// shown is what an answer has of a key.
type shown struct {
	key     object.Key
	context causal.Context // nil: all that the store has
}

// whenShared has then called once, when other stores hold all that is shown, or some of it was taken back. then must
// not block.
func (rep *replica) whenShared(all []shown, then func(kept bool)) {
	var left atomic.Int32
	var undone atomic.Bool
	one := func(kept bool) {
		if !kept {
			undone.Store(true)
		}
		if left.Add(-1) == 0 {
			then(!undone.Load())
		}
	}
	left.Store(int32(len(all)))
	for _, s := range all {
		if waits := rep.unshared.Await(s.key, s.context, one); !waits {
			one(true)
		}
	}
}

// show answers a request of another coordinator. It refuses the request when some of what the reply has was taken back.
func (rep *replica) show(request *transport.Request, status uint8, reply []byte, all []shown) {
	if len(all) == 0 || mutant.ShowsUnshared {
		rep.respond(request, status, reply)
		return
	}
	reply = bytes.Clone(reply) // the caller uses its buffer again
	rep.whenShared(all, func(kept bool) {
		if kept {
			rep.respond(request, status, reply)
		} else {
			request.Respond(StatusRefused)
		}
	})
}
