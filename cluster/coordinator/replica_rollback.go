package coordinator

import (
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

// settleOpen finds out whether a change is to be taken back, and does it.
func (rep *replica) settleOpen(r *regret) {
	for !r.void {
		known := false
		r.void, known = rep.askLater(r)
		if known {
			break
		}
		time.Sleep(rep.Settings().HedgeDelay)
		if rep.running.over() {
			return
		}
	}
	if !r.void || mutant.KeepsOvertaken {
		return
	}
	rep.stats.TakenBack.Add(1)
	if err := rep.retake(r); err != nil {
		rep.Logger.Warn("a change that another node has made as well could not be taken back", "error", err)
	}
}

// askLater asks the other replicas whether a later attempt at the command takes effect. One answer suffices where all
// but this store are needed for an acknowledgement, as with two of three. A replica that knows of none reserves the
// command: repair brings it the change without the mark.
func (rep *replica) askLater(r *regret) (later, known bool) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if id == rep.Self || !rep.Peers.SpeaksV20(string(id)) {
			continue
		}
		m := message{b: appendMark(wire.AppendKey(nil, r.key), r.mark)}
		all.Add(1)
		rep.call(place{id, r.key}, KindReserve, &m, rep.Settings().Timeout, func(reply []byte, err error) {
			defer all.Done()
			mu.Lock()
			defer mu.Unlock()
			if err == nil && len(reply) > 0 {
				later, known = later || dedup.Answer(reply[0]) == dedup.Later, true
			}
		})
	}
	all.Wait()
	return later, known
}

// regret is a key with a change that may have to be taken back.
type regret struct {
	key      object.Key
	mark     dedup.Mark
	replicas []ring.NodeID
	void     bool // another attempt takes effect, as a replica has said
	// until, when it is not 0, says that the change is of an earlier run of this store, whose last time it is. Only
	// what all other replicas lack is taken back then.
	until causal.Time
}

// retakeFor is for how many timeouts of commands it is tried to take a change back. The other replicas may have to wait
// for what a slow node has sent them.
const retakeFor = 5

// retake has this store hold what the other replicas hold of a key, when they have all that it has of others: no change
// of another node may be lost.
func (rep *replica) retake(r *regret) error {
	if r.until != 0 {
		rep.leftovers.deciding.Add(1)
		defer rep.leftovers.deciding.Add(-1)
	}
	end := time.Now().Add(retakeFor * rep.Settings().Timeout)
	for {
		if r.until != 0 && rep.replicated(r) {
			return nil
		}
		theirs, err := rep.others(r)
		if err == nil {
			t := &retaking{key: r.key, mark: r.mark, theirs: theirs, until: r.until, rep: rep}
			t.Slot, t.Body = r.key.Slot(), t
			rep.apply(&t.Task)
			if t.lone {
				return errLone
			}
			err = t.Err
			if err == nil && !t.taken {
				err = errBehind
			}
		}
		if err == nil || time.Now().After(end) || rep.running.over() {
			return err
		}
		time.Sleep(rep.Settings().HedgeDelay / 4)
	}
}

// errBehind says that other replicas have not got all yet that this store has from them.
var errBehind = errors.New("the other replicas lack some of the key")

// others joins what all other replicas that can be reached hold of a key, and what fallbacks keep of it. Replicas that
// have something to take back themselves refuse, and are left out.
func (rep *replica) others(r *regret) (*object.Object, error) {
	var mu sync.Mutex
	var joined *object.Object
	var fault error
	asked, answered := 0, 0
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if up, _ := rep.Peers.Reach(string(id)); id == rep.Self || !up {
			continue
		}
		asked++
		all.Add(1)
		fetch := message{b: appendFetchItem(nil, r.key, nil)}
		rep.call(place{id, r.key}, KindFetch, &fetch, rep.Settings().Timeout, func(reply []byte, err error) {
			defer all.Done()
			var theirs *object.Object
			if err == nil {
				theirs, err = decodeWhole(reply)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				answered++
				joined = object.Join(joined, theirs)
			case !errors.Is(err, errRefused):
				fault = errors.Join(fault, err)
			}
		})
	}
	all.Wait()
	for _, id := range rep.Ring().Fallbacks(r.key.Slot()) {
		if up, silence := rep.Peers.Reach(string(id)); id == rep.Self || !up || silence > 0 {
			continue
		}
		if hint, err := rep.hintAt(id, r.key); err == nil && hint != nil { // what is missed so is delivered later
			joined = object.Join(joined, hint)
		}
	}
	if asked == 0 || r.until != 0 && answered < len(r.replicas)-1 {
		return nil, ErrClusterDown
	}
	if fault == nil && answered == 0 {
		fault = errRefused
	}
	return joined, fault
}

// decodeWhole reads the reply to a request for a whole object.
func decodeWhole(reply []byte) (*object.Object, error) {
	r := wire.NewReader(reply)
	how := r.Byte()
	if how == digestLarge {
		return nil, engine.ErrTooLarge
	}
	o, err := object.Decode(r.Bytes())
	if how != digestDiffer {
		err = ErrMalformed
	}
	return o, errors.Join(err, r.Err(ErrMalformed))
}

// retaking puts what others hold of a key in the place of what this store does.
type retaking struct {
	engine.Task
	key    object.Key
	mark   dedup.Mark
	theirs *object.Object
	until  causal.Time
	rep    *replica
	taken  bool
	lone   bool // nothing is taken back: others may lack what this store has acknowledged alone
}

// Run is described with Access.Retake.
func (r *retaking) Run(access *engine.Access) {
	own := access.Raw(r.key)
	r.lone = r.until == 0 && r.rep.lone.missing(r.rep.Store.Node(), r.Slot, r.mark, own, r.theirs)
	if r.lone {
		return
	}
	had := slices.Clone(contextOf(own))
	r.taken = access.Retake(r.key, r.theirs, r.rep.Store.Node(), r.until)
	if !r.taken {
		return
	}
	rep, key := r.rep, r.key
	undone := rep.unshared.TakeBack(key, had, contextOf(r.theirs)) // what was changed on top goes with it
	for _, mark := range undone {
		rep.once.Undo(mark)
	}
	rep.once.Undo(r.mark)
	if len(undone) > 0 {
		time.AfterFunc(rep.Settings().Timeout, func() { rep.unshared.Expire(key, undone...) })
	}
}

// Keys is the key.
func (r *retaking) Keys(yield func(object.Key) bool) { yield(r.key) }

func contextOf(o *object.Object) causal.Context {
	if o == nil {
		return nil
	}
	return o.Context
}
