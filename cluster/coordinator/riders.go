package coordinator

import (
	"encoding/binary"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A whole object has the changes of all commands on its key. While only this store holds the change of a marked command, no other may get it without
// the mark. So objects that are sent for other commands name such commands as riders.

// unshare notes that only this store holds what the command has changed.
func (o *op) unshare(access *engine.Access) {
	if o.once.lone || len(o.primaries) < 2 && o.future == nil {
		return // nothing of it is ever taken back
	}
	effect := dedup.Effect{Mark: o.mark}
	if o.command.FirstKey == o.command.LastKey {
		effect.Reply = o.shortReply() // one of several keys is not the whole effect, and must not be taken for it
	}
	o.once.unshared = o.once.oneKey[:0]
	for key := range o.Keys {
		edit := access.Edited(key)
		if edit == nil {
			continue
		}
		if added := o.b.c.unshared.Add(key, edit.Dot(), effect); added {
			o.once.unshared = append(o.once.unshared, key)
		}
	}
}

// unrun forgets that, for the run of the command has had no effect.
func (o *op) unrun() {
	for _, key := range o.once.unshared {
		o.b.c.unshared.Drop(key, o.mark)
	}
	o.once.unshared = nil
}

// hold notes that another store holds the changes. mu is held.
func (o *op) hold() {
	for _, key := range o.once.unshared {
		o.b.c.unshared.Shared(key, o.mark)
	}
	o.once.held, o.once.unshared = true, nil
}

// settleUnshared notes that this store has taken back the changes of some commands, or keeps them.
func (c *Coordinator) settleUnshared(keys map[dedup.Mark][]object.Key) {
	each := func(f func(object.Key, dedup.Mark)) {
		for mark, own := range keys {
			for _, key := range own {
				f(key, mark)
			}
		}
	}
	each(c.unshared.Settle)
	time.AfterFunc(2*rememberEffects, func() {
		each(func(key object.Key, mark dedup.Mark) { c.unshared.Expire(key, mark) })
	})
}

// riders are those of an object that a peer is sent for a command, nil for none.
func (c *Coordinator) riders(at place, encoding []byte, own dedup.Mark) *dedup.Riders {
	r := c.unshared.Riders(at.key, encoding, own, string(at.peer))
	if r == nil || !c.Peers.SpeaksV20(string(at.peer)) || mutant.HidesRiders {
		return nil
	}
	return r
}

func (o *op) riders(peer ring.NodeID, key object.Key, encoding []byte) *dedup.Riders {
	return o.b.c.riders(place{peer, key}, encoding, o.mark)
}

// maker is what a peer is told with a delta from the backlog.
func (c *Coordinator) maker(at place, delta []byte) effect {
	if !c.unshared.Has(at.key) || !c.Peers.SpeaksV20(string(at.peer)) {
		return effect{}
	}
	d, err := object.DecodeDelta(delta)
	if err != nil {
		return effect{} // the peer refuses it
	}
	by := c.unshared.By(at.key, d.Dot)
	return effect{mark: by.Mark, reply: by.Reply}
}

// ridersOf are those of a change as it is sent first. A delta has none: a replica takes it only on top of all earlier changes.
func (o *op) ridersOf(peer ring.NodeID, change *engine.Change) *dedup.Riders {
	if change.Delta != nil || !o.b.c.unshared.Any() {
		return nil
	}
	encoding, _ := change.Encoding()
	return o.riders(peer, change.Key, encoding)
}

// untold are the keys of one reply for which the peer has missed some riders.
type untold map[object.Key]bool

// note has the next object of a key name all its riders, once for each key.
func (u *untold) note(c *Coordinator, peer ring.NodeID, key object.Key) {
	if (*u)[key] {
		return
	}
	if *u == nil {
		*u = untold{}
	}
	(*u)[key] = true
	c.unshared.Untell(key, string(peer))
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

// vote is what a store's notes say to a change that arrives, and what they learn from it.
type vote struct {
	by    effect
	once  *dedup.Table // nil when no marked command is concerned
	no    byte         // why the change is not taken; replicaHas when it is
	noted []dedup.Mark // riders that were news
}

// begin has a table vote, where there is something to vote on.
func (v *vote) begin(table *dedup.Table) {
	if v.by.mark.Marked() || v.by.riders != nil {
		v.once = table
	}
}

// admits reports whether the store may take the change.
func (v *vote) admits() bool {
	v.no = replicaHas
	switch {
	case v.once == nil:
	case v.by.mark.Marked() && !v.once.Admits(v.by.mark):
		v.no = replicaVoid
	case v.by.riders == nil:
	case v.by.riders.After.Marked() && !v.once.Holds(v.by.riders.After):
		v.no = replicaGap
	default:
		for _, e := range v.by.riders.Effects {
			if !v.once.Admits(e.Mark) {
				v.no = replicaRefuse
			}
		}
	}
	return v.no == replicaHas
}

// note notes that the store has taken the change.
func (v *vote) note(access *engine.Access) {
	v.no = replicaHas
	if v.once == nil || access.Refused() != nil {
		return
	}
	if v.by.mark.Marked() {
		v.once.Note(v.by.mark, known(v.by.reply), access.Now())
	}
	if v.by.riders == nil {
		return
	}
	for _, e := range v.by.riders.Effects {
		if !v.once.Holds(e.Mark) {
			v.once.Note(e.Mark, known(e.Reply), access.Now())
			v.noted = append(v.noted, e.Mark)
		}
	}
}

// forget undoes note, for the commit has failed.
func (v *vote) forget() {
	if v.by.mark.Marked() && v.once != nil {
		v.once.Forget(v.by.mark)
	}
	for _, mark := range v.noted {
		v.once.Forget(mark)
	}
}
