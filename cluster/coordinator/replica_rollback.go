package coordinator

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// resolve finds out whether a change was superseded and, if so, rolls it back. It is kept if all who could tell
// have left the ring. The caller must sync before it unblocks the key: the other stores then drop it from their lists,
// and nothing would remove a change that a power failure brought back.
func (rep *replica) resolve(r *rollback) {
	for !r.superseded {
		known := false
		r.superseded, known = rep.reserve(r)
		if known {
			break
		}
		time.Sleep(rep.Settings().HedgeDelay)
		if rep.running.closed() || !rep.anyOtherIsMember(r.replicas) {
			return
		}
	}
	if !r.superseded || mutant.KeepsFenced {
		return
	}
	rep.stats.RolledBack.Add(1)
	if err := rep.rollBack(r); err != nil {
		rep.Logger.Warn("a superseded write could not be rolled back", "error", err)
	}
}

// anyOtherIsMember reports whether one of the nodes, apart from this one, may still answer.
func (rep *replica) anyOtherIsMember(nodes []ring.NodeID) bool {
	table := rep.Ring()
	return slices.ContainsFunc(nodes, func(id ring.NodeID) bool {
		i, listed := table.Index(id)
		return id != rep.Self && listed && !table.Nodes()[i].Gone()
	})
}

// reserve asks the other replicas whether a later attempt has won. One response suffices if a write quorum without this
// store needs all of them, as with W=2 of N=3. A replica that knows of no later attempt reserves the command, because
// repair will bring it the change without the request id.
func (rep *replica) reserve(r *rollback) (later, known bool) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if id == rep.Self || !rep.Peers.SpeaksV20(string(id)) {
			continue
		}
		m := message{b: appendRequestID(wire.AppendKey(nil, r.key), r.reqID)}
		all.Add(1)
		rep.call(peerKey{id, r.key}, KindReserve, &m, rep.Settings().Timeout, func(reply []byte, err error) {
			defer all.Done()
			mu.Lock()
			defer mu.Unlock()
			if err == nil && len(reply) > 0 {
				later, known = later || dedup.Response(reply[0]) == dedup.Later, true
			}
		})
	}
	all.Wait()
	return later, known
}

// rollback describes a change of one key that may have to be rolled back.
type rollback struct {
	key        object.Key
	reqID      dedup.RequestID
	replicas   []ring.NodeID
	superseded bool // a replica has reported that another attempt won
	// until is non-zero for an orphaned write: it is the last time of the store's previous process. Only changes that
	// all other replicas miss are then rolled back.
	until causal.Time
	// began, if set, is when the first of several rollbacks began, which share their time for retries.
	began time.Time
	// retriesEnded means that no other attempt can still run. If none has left a change, there is nothing to roll back.
	retriesEnded bool
}

// rollbackTimeouts is for how many request timeouts a rollback is retried. The other replicas may still be waiting for
// changes from a slow node.
const rollbackTimeouts = 5

// rollBack replaces the local copy of a key with that of the other replicas. It waits until they have all changes by
// other nodes that the local copy has, so that none of those is lost.
func (rep *replica) rollBack(r *rollback) error {
	if r.until != 0 {
		rep.orphans.deciding.Add(1)
		defer rep.orphans.deciding.Add(-1)
	}
	end := cmp.Or(r.began, time.Now()).Add(rollbackTimeouts * rep.Settings().Timeout)
	for {
		if r.until != 0 && rep.replicated(r) {
			return nil
		}
		if rep.unshared.WasRolledBack(r.key, r.reqID) {
			return nil
		}
		// The rollbacks of a key take turns: each transfers the whole object, and the first usually serves them all.
		ranFor, err, _ := rep.rollbacks.Do(r.key.Name, func() (any, error) { return r, rep.tryRollBack(r) })
		if ranFor != r {
			continue
		}
		if err == nil || errors.Is(err, errUnreplicated) || time.Now().After(end) || rep.running.closed() {
			return err
		}
		time.Sleep(rep.Settings().HedgeDelay / 4)
	}
}

func (rep *replica) tryRollBack(r *rollback) error {
	theirs, err := rep.fetchOthers(r)
	if err != nil {
		return err
	}
	if own, err := rep.Store.Peek(r.key); r.retriesEnded && contextOf(own).CoversAll(contextOf(theirs.joined)) {
		return err
	}
	t := &rollbackTask{key: r.key, reqID: r.reqID, theirs: theirs, until: r.until, rep: rep}
	t.Slot, t.Func = r.key.Slot(), t
	rep.Store.Run(&t.Task)
	switch {
	case t.unreplicated:
		return errUnreplicated
	case t.Err == nil && !t.taken:
		return errBehind
	case t.Err == nil:
		for id := range theirs.contexts {
			rep.copyFrom(peerKey{id, r.key})
			break
		}
	}
	return t.Err
}

// errBehind means that the other replicas still miss changes that this store must not give up.
var errBehind = errors.New("the other replicas lack some of the key")

// rollbackTask replaces the local copy of a key with theirs. A large one is dropped instead, to be copied in pages.
type rollbackTask struct {
	engine.Task
	key          object.Key
	reqID        dedup.RequestID
	theirs       others
	until        causal.Time
	rep          *replica
	taken        bool
	unreplicated bool // nothing was rolled back: the others may miss a change that only this store acknowledged
}

// Run implements engine.Func.
func (r *rollbackTask) Run(access *engine.Access) {
	rep, key, theirs := r.rep, r.key, r.theirs.joined
	own := access.Raw(key)
	r.unreplicated = rep.unreplicated.missingEarlier(rep.Store, own, theirs) ||
		(r.until == 0 && rep.unreplicated.missing(rep.Store.Node(), r.Slot, r.reqID, own, theirs))
	had := slices.Clone(contextOf(own))
	switch {
	case r.unreplicated:
	case !r.theirs.all && !contextOf(theirs).CoversAll(rep.unshared.Without(key, had)):
		// An earlier write may have been acknowledged by a replica that has not answered.
	case r.theirs.contexts == nil:
		r.taken = access.RollBack(key, theirs, rep.Store.Node(), r.until)
	case theirs.Context.CoversAll(had):
		r.taken = true
	case r.theirs.agreeOn(had):
		if r.taken = access.RollBack(key, theirs, rep.Store.Node(), r.until); r.taken {
			access.Forget(key)
		}
	}
	if !r.taken {
		return
	}
	rolledBack := rep.unshared.RollBack(key, had, contextOf(theirs)) // later changes on top of it are lost too
	for _, reqID := range rolledBack {
		rep.requestIDs.Undo(reqID)
	}
	rep.requestIDs.Undo(r.reqID)
	if len(rolledBack) > 0 {
		time.AfterFunc(rep.Settings().Timeout, func() { rep.unshared.Expire(key, rolledBack...) })
	}
}

// Keys implements engine.Func.
func (r *rollbackTask) Keys(yield func(object.Key) bool) { yield(r.key) }

func contextOf(o *object.Object) causal.Context {
	if o == nil {
		return nil
	}
	return o.Context
}
