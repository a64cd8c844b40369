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

// takeBack sees to the marked commands whose changes no other store has taken. Nothing of the batch is under way any more.
//
// Where another attempt takes effect the changes are taken back: the store gives up what it knows of their keys, for what the other replicas
// hold. Whatever was acknowledged is there. Where no store has answered, as when this process stood still for long, they are asked first.
func (b *batch) takeBack() {
	d := b.doubt
	b.doubt = nil
	var open []regret
	var unshared map[dedup.Mark][]object.Key
	for i := range b.ops {
		o := &b.ops[i]
		if !o.mark.Marked() || o.once.held || o.once.lone || !o.once.void && !o.failed() || len(o.Changes) == 0 {
			o.unrun()
			continue // with W=1 the client may have been told that it is done, and no other attempt need have taken effect
		}
		if unshared == nil {
			unshared = map[dedup.Mark][]object.Key{}
		}
		unshared[o.mark] = slices.Clone(o.once.unshared)
		for j := range o.Changes {
			open = append(open, regret{key: o.Changes[j].Key, mark: o.mark, replicas: o.owners(), void: o.once.void})
		}
	}
	if len(open) == 0 {
		if d != nil {
			b.c.unsure.end(d)
		}
		return
	}
	if d == nil {
		keys := make([]object.Key, len(open))
		for i := range open {
			keys[i] = open[i].key
		}
		d = b.c.unsure.hold(keys)
	}
	c := b.c
	c.running.start(func() {
		for i := range open {
			c.settleOpen(&open[i])
		}
		c.settleUnshared(unshared)
		c.unsure.end(d)
	})
}

// settleOpen finds out whether a change is to be taken back, and does it.
func (c *Coordinator) settleOpen(r *regret) {
	for !r.void {
		known := false
		r.void, known = c.askLater(r)
		if known {
			break
		}
		time.Sleep(c.Settings().HedgeDelay)
		if c.running.over() {
			return
		}
	}
	if !r.void || mutant.KeepsOvertaken {
		return
	}
	c.Stats.TakenBack.Add(1)
	if err := c.retake(r); err != nil {
		c.Logger.Warn("a change that another node has made as well could not be taken back", "error", err)
	}
}

// askLater asks the other replicas whether a later attempt at the command takes effect. One answer suffices where all but this store are
// needed for an acknowledgement, as with two of three. A replica that knows of none reserves the command: repair brings it the change without the mark.
func (c *Coordinator) askLater(r *regret) (later, known bool) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if id == c.Self || !c.Peers.SpeaksV20(string(id)) {
			continue
		}
		m := message{b: appendMark(wire.AppendKey(nil, r.key), r.mark)}
		all.Add(1)
		c.call(place{id, r.key}, KindReserve, &m, c.Settings().Timeout, func(reply []byte, err error) {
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
	// until, when it is not 0, says that the change is of an earlier run of this store, whose last time it is. Only what all other replicas lack is
	// taken back then.
	until causal.Time
}

// retakeFor is for how many timeouts of commands it is tried to take a change back. The other replicas may have to wait for what a slow node has sent them.
const retakeFor = 5

// retake has this store hold what the other replicas hold of a key, when they have all that it has of others: no change of another node may be lost.
func (c *Coordinator) retake(r *regret) error {
	if r.until != 0 {
		c.leftovers.deciding.Add(1)
		defer c.leftovers.deciding.Add(-1)
	}
	end := time.Now().Add(retakeFor * c.Settings().Timeout)
	for {
		if r.until != 0 && c.replicated(r) {
			return nil
		}
		theirs, err := c.others(r)
		if err == nil {
			t := &retaking{key: r.key, mark: r.mark, theirs: theirs, until: r.until, c: c}
			t.Slot, t.Body = r.key.Slot(), t
			c.apply(&t.Task)
			if t.lone {
				return errLone
			}
			err = t.Err
			if err == nil && !t.taken {
				err = errBehind
			}
		}
		if err == nil || time.Now().After(end) || c.running.over() {
			return err
		}
		time.Sleep(c.Settings().HedgeDelay / 4)
	}
}

// errBehind says that other replicas have not got all yet that this store has from them.
var errBehind = errors.New("the other replicas lack some of the key")

// others joins what all other replicas that can be reached hold of a key, and what fallbacks keep of it. Replicas that have something to take back
// themselves refuse, and are left out.
func (c *Coordinator) others(r *regret) (*object.Object, error) {
	var mu sync.Mutex
	var joined *object.Object
	var fault error
	asked, answered := 0, 0
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if up, _ := c.Peers.Reach(string(id)); id == c.Self || !up {
			continue
		}
		asked++
		all.Add(1)
		fetch := message{b: appendFetchItem(nil, r.key, nil)}
		c.call(place{id, r.key}, KindFetch, &fetch, c.Settings().Timeout, func(reply []byte, err error) {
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
	for _, id := range c.Ring().Fallbacks(r.key.Slot()) {
		if up, silence := c.Peers.Reach(string(id)); id == c.Self || !up || silence > 0 {
			continue
		}
		if hint, err := c.hintAt(id, r.key); err == nil && hint != nil { // what is missed so is delivered later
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
	c      *Coordinator
	taken  bool
	lone   bool // nothing is taken back: others may lack what this store has acknowledged alone
}

// Run is described with Access.Retake.
func (r *retaking) Run(access *engine.Access) {
	own := access.Raw(r.key)
	r.lone = r.until == 0 && r.c.lone.missing(r.c.Store.Node(), r.Slot, r.mark, own, r.theirs)
	if r.lone {
		return
	}
	had := slices.Clone(contextOf(own))
	r.taken = access.Retake(r.key, r.theirs, r.c.Store.Node(), r.until)
	if !r.taken {
		return
	}
	c, key := r.c, r.key
	undone := c.unshared.TakeBack(key, had, contextOf(r.theirs)) // what was changed on top goes with it
	for _, mark := range undone {
		c.once.Undo(mark)
	}
	c.once.Undo(r.mark)
	if len(undone) > 0 {
		time.AfterFunc(c.Settings().Timeout, func() { c.unshared.Expire(key, undone...) })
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
