package coordinator

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// replica is the serving side of the package: the local store as one of a slot's replicas. It answers the requests of
// other coordinators, exchanges what it lacks with other replicas, and owns the state that describes the store's
// content: which request ids it holds, which changes are in doubt, and which it has refused.
//
// The dependency has one direction. A Coordinator uses its replica, and a replica knows no Coordinator, batch or op.
// They share a package because the exactly-once state has two writers: the local coordinator records its changes in it
// as they run, and rolls them back through it. A package boundary would have to export nearly all of that state.
type replica struct {
	*Options
	stats   *Stats
	running *background
	// holds reports whether the local coordinator may delay commands. Follower reads are not confirmed then.
	holds func() bool

	// The exactly-once state.
	once      *dedup.Table   // the request ids that the store holds, or has promised
	unshared  dedup.Unshared // changes that no other store holds yet
	unsure    unsure         // keys whose changes are in doubt
	lone      loneChanges    // changes that the store may have acknowledged alone
	overtaken overtaken      // the keys of promises
	leftovers leftovers      // keys that may have orphaned writes of an earlier run

	refusals refusals
	bundles  bundles   // the batch log, kept for other nodes
	works    sync.Pool // of *served
	// merging counts, for each peer, the changes it sent that are not yet in the store: a digest that it asks for after
	// them must see them.
	merging sync.Map      // string → *atomic.Int64
	wholes  chan struct{} // limits how many whole objects are read at once

	pullsMu sync.Mutex // guards the two below
	pulls   map[place][]func(error)
	copying map[place]bool // what copyLater has begun
}

func (rep *replica) init(o *Options, stats *Stats, running *background, holds func() bool) {
	rep.Options, rep.stats, rep.running, rep.holds = o, stats, running, holds
	rep.once = dedup.New(rememberEffects, rememberPromises)
	rep.unsure.begun = time.Now()
	rep.wholes = make(chan struct{}, wholesAtOnce)
	rep.pulls, rep.copying = map[place][]func(error){}, map[place]bool{}
	rep.works.New = func() any {
		w := &served{rep: rep}
		w.finish = w.done
		return w
	}
}

// serve serves one request of a peer. Changes and digests are added to work, which the caller submits; next is the work
// to go on with. After an error the request has not been answered.
func (rep *replica) serve(from string, request *transport.Request, work *served) (next *served, err error) {
	if (request.Kind == KindDigest || request.Kind == KindFetch) && rep.Lacks() {
		request.Respond(StatusRefused)
		return work, nil
	}
	switch request.Kind {
	case KindReplicate:
		if len(request.Payload) < largeWrite {
			return work, work.replicate(request)
		}
		work.submit() // others do not wait for what takes long
		large := rep.newWork(from)
		err = large.replicate(request)
		large.submit()
		return rep.newWork(from), err
	case KindDigest:
		err = work.digest(request)
		if err == nil && (rep.unsure.overdue() || rep.refusals.some.Load()) {
			work.refuseDoubtful()
		}
	case KindNear:
		err = work.near(request)
	case KindFetch:
		err = rep.serveFetch(request)
	case KindClaim, KindReserve:
		err = rep.serveClaim(request)
	case KindOvertaken:
		err = rep.serveOvertaken(request)
	case KindProbe:
		request.Respond(StatusOK)
	case KindHint:
		err = rep.serveHint(request)
	case KindHintDigest:
		err = rep.serveHintDigest(request)
	default:
		err = fmt.Errorf("%w: kind %d", ErrMalformed, request.Kind)
	}
	return work, err
}

// A quorum is one of stores that have the same ring as the coordinator at the time of their answers, and so had it
// since the request came. Else what a store confirms could be gone with the slots that it has given away meanwhile, and
// a read could ask stores that are no longer written to. cluster/DESIGN.md has the argument.
//
// Requests carry the version of the ring that they were planned by. A store that has another refuses: the two tell each
// other what they know, and either the request is sent again, for the store was behind, or the coordinator plans anew,
// for it was itself.

// errOtherRing says that a peer has another ring than the request was planned by.
var errOtherRing = errors.New("the peer has another ring")

// otherRing reports whether a request was planned by another ring than this node has.
func (rep *replica) otherRing(request *transport.Request) bool {
	if mutant.AcceptsOtherRings {
		return false
	}
	return request.RingVersion != 0 && request.RingVersion != rep.Ring().Version()
}

func (rep *replica) refuse(request *transport.Request) {
	rep.stats.OtherRing.Add(1)
	request.Respond(StatusOtherRing)
}

// respond answers a request whose work is done, unless this node has got another ring while it was.
func (rep *replica) respond(request *transport.Request, status uint8, reply []byte) {
	if rep.otherRing(request) {
		rep.refuse(request)
		return
	}
	request.Respond(status, reply)
}

// mayRepeat reports whether a message that was made at a time may be sent again: peers refuse what is older than the
// timeout, and what remembers removed keys goes on the premise that nothing arrives that is older than one and a half.
func (rep *replica) mayRepeat(made time.Time) bool {
	return time.Since(made) < rep.Settings().Timeout/2
}

// place is a key at a replica.
type place struct {
	peer ring.NodeID
	key  object.Key
}

// call sends a request about one key.
func (rep *replica) call(at place, kind uint8, payload *message, timeout time.Duration, done func([]byte, error)) {
	rep.Peers.CallParts(string(at.peer), kind, rep.Ring().Version(), payload.parts(nil), timeout,
		func(reply transport.Reply) {
			err := reply.Err
			switch {
			case err != nil:
			case reply.Status == StatusRefused:
				err = errRefused
			case reply.Status != StatusOK:
				err = errNotTaken
			}
			done(reply.Payload, err)
		})
}

// apply has this store run tasks, and waits for them.
func (rep *replica) apply(tasks ...*engine.Task) {
	done := make(chan struct{})
	if finished := rep.Store.Do(tasks, func() { close(done) }); !finished {
		<-done
	}
}

// touch tells that a replica may lack some of a key.
func (rep *replica) touch(peer ring.NodeID, key object.Key) {
	if rep.Missed == nil {
		return
	}
	slots := &engine.SlotSet{}
	slots.Add(key.Slot())
	rep.Missed(peer, slots)
}
