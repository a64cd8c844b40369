package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A validated read is a read-only transaction without locks. It takes a version of each key, and then has all of them
// confirmed in one round. Every version thus existed before that round, and a quorum read during it has found no later
// one, so they are a snapshot as of its start. DESIGN.md says which replicas are asked, and why.

// maxValidations is the number of rounds after which a read gives up.
const maxValidations = 3

// ErrConflict means that a validated read has not run, because its keys were being written.
var ErrConflict = errors.New("the keys of a read were being written")

// ValidatesReads reports whether ReadValidated may be used: any two primaries are both a majority and the read's
// quorum, and a silent one is not awaited.
func (c *Coordinator) ValidatesReads(choice ring.Quorum) bool {
	settings, replicas := c.Settings(), len(c.Ring().Primaries(0))
	return replicas <= 3 && choice.Or(settings.Quorum).Within(replicas).R == 2 && settings.HedgeDelay > 0
}

// ReadValidated runs a read-only function on a snapshot of at least one key. done is called once, later, with the
// function's error. If that has not run, the error is ErrConflict or ErrUnconfirmed.
func (c *Coordinator) ReadValidated(keys []object.Key, fn engine.Func, done func(error)) {
	v := &validatedRead{c: c, table: c.Ring(), keys: make([]validatedKey, len(keys)), fn: fn, done: done}
	copies := &validationRound{read: v}
	for i, key := range keys {
		k := &v.keys[i]
		k.Key, k.slot = key, key.Slot()
		if k.witnesses, k.copied = witnessesOf(v.table.Primaries(k.slot), c.Self); k.copied {
			copies.add(k.witnesses[0], k)
		}
	}
	switch {
	case !v.isHealthy():
		go done(ErrUnconfirmed)
	case len(copies.requests) > 0:
		copies.err = ErrConflict // it confirms nothing
		copies.send()
	default:
		v.validate()
	}
}

type validatedRead struct {
	c      *Coordinator
	table  *ring.Table
	keys   []validatedKey
	fn     engine.Func
	done   func(error)
	rounds int
}

type validatedKey struct {
	object.Key
	slot      object.Slot
	witnesses []ring.NodeID
	version   causal.Digest

	copied  bool           // this node is no replica, and has the fields below from the coordinator
	object  *object.Object // nil if it is absent
	unlocks uint32         // see replica.unlocks
}

// witnessesOf returns the peers that have to confirm a version, and whether the key must be copied from the first.
func witnessesOf(primaries []ring.NodeID, self ring.NodeID) (peers []ring.NodeID, copied bool) {
	switch slices.Index(primaries, self) {
	case -1:
		return primaries, true
	case 0:
		return primaries[1:min(2, len(primaries))], false
	}
	return primaries[:1], false
}

// isHealthy reports whether the ring is stable, and all nodes that take part are likely to answer at once.
func (v *validatedRead) isHealthy() bool {
	c, checked := v.c, make([]ring.NodeID, 0, 8)
	for i := range v.keys {
		for _, id := range v.keys[i].witnesses {
			if slices.Contains(checked, id) {
				continue
			}
			_, silence := c.Peers.Reach(string(id))
			if silence > 0 || c.Slow(id) || !c.Peers.Speaks(string(id), transport.VersionValidate) {
				return false
			}
			checked = append(checked, id)
		}
	}
	return len(checked) > 0 && !v.table.Changing() && !c.Incomplete() && !c.Slow(c.Self)
}

// validate takes the versions of the local keys, and starts a round.
func (v *validatedRead) validate() {
	v.rounds++
	view := v.c.Store.OpenView()
	for i := range v.keys {
		view.Prefetch(v.keys[i].Key)
	}
	lookedUp := func() {
		for i := range v.keys {
			if k := &v.keys[i]; !k.copied {
				k.version = view.Digest(i)
			}
		}
		view.Close()
		v.askWitnesses()
	}
	callIfFinished(view.LookUpOrWait(lookedUp), lookedUp)
}

func (v *validatedRead) askWitnesses() {
	round := &validationRound{read: v}
	for i := range v.keys {
		k := &v.keys[i]
		if !k.copied && !v.c.isSettled(k.slot, k.Key) && !mutant.Breaks("validates-pending-writes") {
			round.err = ErrConflict // the round then only gives that write time to end
		}
		for _, peer := range k.witnesses {
			round.add(peer, k)
		}
	}
	round.send()
}

// roundEnded runs the function if all versions were confirmed, on a goroutine of its own if it is expensive.
func (v *validatedRead) roundEnded(err error) {
	finished := true
	if err == nil {
		finished, err = v.c.Store.TryViewTxn(v)
	}
	if finished {
		v.endOrRepeat(err)
		return
	}
	started := v.c.running.start(func() {
		mem.GrowStack()
		v.endOrRepeat(v.c.Store.ViewTxn(v))
	})
	if !started {
		v.done(ErrClosed)
	}
}

func (v *validatedRead) endOrRepeat(err error) {
	if !errors.Is(err, ErrConflict) || v.rounds == maxValidations {
		v.done(errorOf(err))
		return
	}
	// The next round should see the writes that have arrived together with the responses.
	v.c.Store.After(v.keys[0].slot, func(err error) {
		if err != nil {
			v.done(ErrUnconfirmed)
		} else {
			v.validate()
		}
	})
}

// Keys implements engine.Keyed.
func (v *validatedRead) Keys(yield func(object.Key) bool) {
	for i := range v.keys {
		if !yield(v.keys[i].Key) {
			return
		}
	}
}

// Run runs the function, provided that it sees the confirmed versions.
func (v *validatedRead) Run(access *engine.Access) {
	for i := range v.keys {
		k := &v.keys[i]
		if k.object != nil {
			access.Merge(k.Key, k.object)
		}
		if access.Refused() != nil && !access.Stopped() { // the copy is ahead of this node's clock, for example
			access.Abort(ErrUnconfirmed)
			return
		}
		if record.Digest(access.Raw(k.Key)) != k.version && !mutant.Breaks("reads-unvalidated-versions") {
			access.Refuse(ErrConflict)
			return
		}
	}
	v.fn.Run(access)
}
