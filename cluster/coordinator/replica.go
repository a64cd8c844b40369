package coordinator

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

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
	// isSettled is Coordinator.isSettled.
	isSettled func(object.Slot, object.Key) bool
	// copyFrom is Coordinator.copyFrom.
	copyFrom func(peerKey) chan struct{}
	// unlocks counts the transactions that have released their locks in each slot.
	unlocks [object.Slots]atomic.Uint32

	// The exactly-once state.
	requestIDs   *dedup.Table        // the request ids that the store holds, or has promised
	unshared     dedup.Unshared      // changes that no other store holds yet
	inDoubt      inDoubtSet          // keys whose changes are in doubt
	unreplicated unreplicatedChanges // changes that the store may have acknowledged alone
	superseded   supersededKeys      // keys for which the store has made promises
	orphans      orphans             // keys that may have orphaned writes of an earlier run

	rollbacks singleflight.Group // by key name
	refusals  refusals
	batchLog  batchLog  // the batch log, kept for other nodes
	works     sync.Pool // of *replicaWork
	// merging counts, per peer, the batches of its changes that are not yet in the store. A later digest request from
	// that peer must see them.
	merging sync.Map      // string → *atomic.Int64
	wholes  chan struct{} // limits how many whole objects are read at once

	replaying sync.Map // the peerKeys whose running pull has got several deltas
	warnings  rate.Sometimes

	pullsMu sync.Mutex // guards the two below
	pulls   map[peerKey][]func(error)
	copying map[peerKey]bool // copies that copyLater has in progress
}

func (rep *replica) init(o *Options, stats *Stats, running *background, isSettled func(object.Slot, object.Key) bool) {
	rep.Options, rep.stats, rep.running, rep.isSettled = o, stats, running, isSettled
	rep.requestIDs = dedup.New(rememberEffects, rememberPromises)
	rep.inDoubt.begun = time.Now()
	rep.warnings.Interval = 10 * time.Second
	rep.loadSuperseded()
	rep.wholes = make(chan struct{}, wholesAtOnce)
	rep.pulls, rep.copying = map[peerKey][]func(error){}, map[peerKey]bool{}
	rep.works.New = func() any {
		w := &replicaWork{rep: rep}
		w.finish, w.lookedUp = w.done, w.answerDigests
		return w
	}
}

// serve handles one request of a peer. Changes and digests are added to work, which the caller submits; next is the
// work to continue with. After an error the request has not been answered.
func (rep *replica) serve(from string, request *transport.Request, work *replicaWork) (next *replicaWork, err error) {
	if k := request.Kind; (k == KindDigest || k == KindReadDigest || k == KindFetch) && rep.Incomplete() {
		request.Respond(StatusRefused)
		return work, nil
	}
	switch request.Kind {
	case KindReplicate:
		if len(request.Payload) < largeWrite {
			return work, work.replicate(request)
		}
		work.submit() // other requests must not wait for a large write
		large := rep.newWork(from)
		err = large.replicate(request)
		large.submit()
		return rep.newWork(from), err
	case KindDigest:
		err = work.serveDigest(request)
	case KindReadDigest:
		err = work.serveReadDigest(request)
	case KindFollowerDigest, KindValidate:
		err = work.serveConfirmation(request)
	case KindFetch:
		err = rep.serveFetch(request)
	case KindPrepare, KindReserve:
		err = rep.servePrepare(ring.NodeID(from), request)
	case KindSuperseded, KindSupersededIn:
		err = rep.serveSuperseded(request)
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

// A store counts towards a quorum only if it has the coordinator's ring both when the request arrives and when it
// responds. Otherwise an acknowledged write could be dropped with slots that the store has given away, and a read could
// consult stores that no longer receive writes. cluster/rebalance/DESIGN.md has the argument.
//
// Requests carry the ring version that they were planned with, and a store with a different one refuses. The two nodes
// then exchange member records. If the store was out of date the request is resent; otherwise the coordinator replans.

// errOtherRing means that a peer's ring differs from the one that the request was planned with.
var errOtherRing = errors.New("the peer has another ring")

// otherRing reports whether a request was planned with a ring other than this node's.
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

// respond sends the response to a completed request, or refuses it if this node's ring has changed meanwhile.
func (rep *replica) respond(request *transport.Request, status uint8, reply []byte) {
	if rep.otherRing(request) {
		rep.refuse(request)
		return
	}
	request.Respond(status, reply)
}

// mayRepeat reports whether a message created at the given time may still be resent. Peers refuse messages that were in
// flight for longer than the timeout, and tombstone reaping assumes that nothing older than 1.5 timeouts arrives.
func (rep *replica) mayRepeat(made time.Time) bool {
	return time.Since(made) < rep.Settings().Timeout/2
}

// peerKey identifies a key at a replica.
type peerKey struct {
	peer ring.NodeID
	key  object.Key
}

// call sends a request about one key.
func (rep *replica) call(at peerKey, kind uint8, payload *message, timeout time.Duration, done func([]byte, error)) {
	rep.Peers.CallParts(string(at.peer), kind, rep.Ring().Version(), payload.parts(nil), timeout,
		func(reply transport.Reply) {
			err := reply.Err
			switch {
			case err != nil:
			case reply.Status == StatusRefused:
				err = errRefused
			case reply.Status == StatusOtherRing:
				err = errOtherRing
			case reply.Status != StatusOK:
				err = errNotTaken
			}
			done(reply.Payload, err)
		})
}

// touch reports to anti-entropy that a replica may miss changes of a key.
func (rep *replica) touch(peer ring.NodeID, key object.Key) {
	slots := &engine.SlotSet{}
	slots.Add(key.Slot())
	rep.Missed(peer, slots)
}
