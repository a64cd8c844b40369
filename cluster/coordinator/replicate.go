package coordinator

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// delivery is a replicate request to one replica: the changes of some of the batch's commands.
type delivery struct {
	b       *batch
	peer    ring.NodeID
	ring    uint64 // the version that it goes by
	message message
	items   []deliveryItem
	// answered says that there was an answer, or will be none; replaced that a fallback was asked in place of the peer.
	answered, replaced bool
}

type deliveryItem struct {
	op     *op
	change *engine.Change
	riders *dedup.Riders
	// now and coming say in which tallies the replica's confirmation counts.
	now, coming bool
	whole       bool // the object is sent, though there may be a delta
	gaps        int  // how often the replica has had one
}

func (d *delivery) clear() {
	clear(d.items)
	d.message.clear()
	*d = delivery{message: d.message, items: d.items[:0]}
}

func (d *delivery) brings(slots map[object.Slot]struct{}) {
	for i := range d.items {
		slots[d.items[i].op.Slot] = struct{}{}
	}
}

func (d *delivery) follows(slots map[object.Slot]struct{}) bool {
	for i := range d.items {
		if _, ok := slots[d.items[i].op.Slot]; ok && d.items[i].change.Delta != nil {
			return true
		}
	}
	return false
}

// replicate sends what the commands changed to the other replicas, and finishes those that need nobody else.
//
// Where this node has got another ring since, commands are planned anew: what its own store took before counts by the
// ring that it has now.
func (b *batch) replicate() {
	b.mu.Lock()
	var deliveries []*delivery
	var hintings []*hinting
	hedged := false
	b.begun = time.Now()
	table := b.c.Ring()
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() {
			continue
		}
		if len(o.Changes) > 0 && o.table.Version() != table.Version() {
			o.place(table)
		}
		if len(o.Changes) == 0 || len(o.primaries)+len(o.future) <= 1 && o.counts(o.primaries) {
			o.state = opDone
			continue
		}
		o.state = opReplicating
		deliveries, hintings = o.spread(deliveries, hintings)
		o.decide()
		if !o.finished() {
			b.open++
			hedged = hedged || o.fallbacks != nil
		}
	}
	waiting := b.open > 0
	delay := time.Duration(0)
	if hedged {
		delay = b.expectLate(deliveries)
	}
	b.mu.Unlock()
	b.ref(1 + int32(len(deliveries)))
	b.deliver(deliveries)
	b.hint(hintings)
	if delay > 0 {
		b.c.hedger.add(b, delay)
	}
	if !waiting {
		b.finish()
	}
	b.unref()
}

// spread addresses what a command changed to all nodes that are to have it.
func (o *op) spread(deliveries []*delivery, hintings []*hinting) ([]*delivery, []*hinting) {
	o.hints.away, o.hints.spare, o.hints.spent = false, 0, 0
	o.tally = quorum.NewTally(o.needNow(), 0)
	o.coming = quorum.NewTally(o.needComing(), 0)
	for j := range o.Changes {
		deliveries = o.address(deliveries, &o.Changes[j])
	}
	for _, d := range deliveries {
		last := &d.items[len(d.items)-1]
		if last.op == o && last.now {
			o.tally.Asked()
		}
		if last.op == o && last.coming {
			o.coming.Asked()
		}
	}
	if o.hints.away && o.fallbacks != nil {
		hintings = o.replaceAway(hintings)
	}
	return deliveries, hintings
}

// deliver sends deliveries, for which references have been taken.
func (b *batch) deliver(deliveries []*delivery) {
	for _, d := range deliveries {
		if b.c.gaps.any() {
			d = b.holdBack(d)
			if d == nil {
				continue
			}
		}
		d.post()
	}
}

func (d *delivery) post() {
	d.b.c.outbox.post(d.peer, KindReplicate, d.ring, &d.message, len(d.items), d)
}

// expectLate says after which while replicas that have not confirmed are late; 0: never. mu is held.
func (b *batch) expectLate(deliveries []*delivery) (delay time.Duration) {
	for _, d := range deliveries {
		arrival := transport.Arrival(d.message.size())
		b.arrival = max(b.arrival, arrival)
		delay = max(delay, b.patience(d.peer)+arrival)
	}
	delay = max(delay, b.settings.HedgeDelay)
	b.lateAt = b.begun.Add(delay)
	return min(delay, b.settings.longestPatience())
}

// needNow is how many other stores that are primaries must confirm.
func (o *op) needNow() int {
	if mutant.AcknowledgesEarly {
		return 0
	}
	if o.counts(o.primaries) {
		return int(o.choice.W) - 1
	}
	return int(o.choice.W)
}

// needComing is how many other stores that will be primaries must confirm.
func (o *op) needComing() int {
	if o.future == nil {
		return 0
	}
	need := o.writesToCome()
	if o.counts(o.future) {
		need--
	}
	return need
}

// writesToCome is how many of the nodes that will hold the slot, this node included, a write needs.
func (o *op) writesToCome() int {
	return int(o.command.Quorum.Or(o.b.settings.Quorum).Within(len(o.future)).W)
}

// decide finishes the command when both tallies are met, or one of them can no longer be.
func (o *op) decide() {
	now, coming := o.tally.State(), o.coming.State()
	switch {
	case now == quorum.Missed || coming == quorum.Missed:
		o.missed()
	case now == quorum.Met && coming == quorum.Met:
		o.state = opDone
	}
}

// conclude is decide for an op that the batch waits for. It reports whether the op was the last such. mu is held.
func (o *op) conclude() (last bool) {
	o.decide()
	if !o.finished() {
		return false
	}
	return o.b.decided()
}

// address adds a change to the deliveries to the replicas that can be reached.
func (o *op) address(deliveries []*delivery, change *engine.Change) []*delivery {
	for _, id := range o.primaries {
		deliveries = o.addressTo(deliveries, id,
			deliveryItem{op: o, change: change, now: true, coming: slices.Contains(o.future, id)})
	}
	for _, id := range o.future {
		if !slices.Contains(o.primaries, id) {
			deliveries = o.addressTo(deliveries, id, deliveryItem{op: o, change: change, coming: true})
		}
	}
	return deliveries
}

func (o *op) addressTo(deliveries []*delivery, id ring.NodeID, what deliveryItem) []*delivery {
	if id == o.b.c.Self {
		return deliveries
	}
	if !o.b.isUp(id) {
		o.hints.away = true
		return deliveries
	}
	var d *delivery
	version := o.table.Version()
	for _, have := range deliveries {
		if have.peer == id && have.ring == version {
			d = have
			break
		}
	}
	if d == nil {
		d = o.b.newDelivery(id, version)
		deliveries = append(deliveries, d)
	}
	what.riders = o.ridersOf(id, what.change)
	d.add(what)
	return deliveries
}

// add adds a change to the request.
func (d *delivery) add(item deliveryItem) {
	by := item.op.effect(d.peer, item.riders)
	if item.whole {
		encoding, _ := item.change.Encoding()
		d.message.change(item.change.Key, by, formObject, encoding)
	} else {
		d.b.c.addChange(&d.message, item.change, by, d.peer)
	}
	d.items = append(d.items, item)
}

func (b *batch) newDelivery(peer ring.NodeID, version uint64) *delivery {
	d := b.deliveries.next()
	d.b, d.peer, d.ring = b, peer, version
	return d
}

// received takes a replica's answer, or its absence, for all the changes of the delivery.
func (d *delivery) received(r *wire.Reader, err error) {
	b := d.b
	b.mu.Lock()
	d.answered = true
	last, short := false, false
	var gaps gapsOf
	var renewed []*delivery
	var hintings []*hinting
	anew := errors.Is(err, errOtherRing) && b.mayReplace()
	for rest := d.items; len(rest) > 0; {
		item, n := rest[0], 1
		for n < len(rest) && rest[n].op == item.op {
			n++
		}
		o, counted, full := item.op, false, false
		if err == nil {
			counted, full = d.statuses(r, rest[:n], &gaps)
		}
		rest, short = rest[n:], short || full
		unkept := err != nil || full
		if o.finished() || gaps.op == o || o.table.Version() != d.ring || anew && o.outdated() {
			continue
		}
		if unkept && o.fallbacks != nil && !d.replaced && b.mayReplace() {
			hintings = o.replace(hintings, []ring.NodeID{d.peer})
		}
		if item.now {
			o.tally.Count(counted)
		}
		if item.coming {
			o.coming.Count(counted)
		}
		last = o.conclude() || last
	}
	if anew && !last {
		renewed, hintings, last = b.renew(hintings)
	}
	b.ref(int32(len(renewed)))
	b.mu.Unlock()
	if err != nil || short {
		d.missed()
	}
	b.hint(hintings)
	b.deliver(renewed)
	gaps.send(b)
	if last {
		b.finish()
	}
	b.unref()
}

// statuses reads what the replica says to the changes of one command: whether it has all of them, and whether it lacks
// room. Where only gaps are in the way, all changes with a gap are sent again. mu is held.
func (d *delivery) statuses(r *wire.Reader, items []deliveryItem, gaps *gapsOf) (has, full bool) {
	o, refused := items[0].op, false
	var missing []deliveryItem
	for _, item := range items {
		status := r.Byte()
		if status == replicaGap {
			missing = append(missing, item)
		} else if status != replicaHas {
			refused, full = true, full || status == replicaFull
			d.b.c.replica.touch(d.peer, item.change.Key) // where the changes stay nevertheless it lacks them
		}
		if status == replicaVoid && !o.once.void {
			o.distrust()
		}
	}
	for _, item := range missing {
		if !refused {
			refused = !gaps.again(d, item)
		}
		if refused {
			d.b.c.replica.touch(d.peer, item.change.Key)
		}
	}
	has = !refused && len(missing) == 0
	if has {
		o.hold()
	}
	return has, full
}

// outdated reports whether an op was planned by a ring that this node no longer has.
func (o *op) outdated() bool { return o.table.Version() != o.b.c.Ring().Version() }

// renew addresses the changes of open ops anew, to the stores that the present ring names, and adds to hintings. mu is
// held. The answers to what was sent before count no more. It reports whether no op is open any more.
func (b *batch) renew(before []*hinting) (deliveries []*delivery, hintings []*hinting, last bool) {
	hintings = before
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || !o.outdated() {
			continue
		}
		o.place(b.c.Ring())
		deliveries, hintings = o.spread(deliveries, hintings)
		last = o.conclude() || last
	}
	return deliveries, hintings, last
}

// effect is what a replica is told of the command with a change.
func (o *op) effect(peer ring.NodeID, riders *dedup.Riders) effect {
	if !o.mark.Marked() || !o.b.c.Peers.SpeaksV20(string(peer)) {
		return effect{riders: riders}
	}
	return effect{o.mark, o.shortReply(), riders}
}

func (o *op) riders(peer ring.NodeID, key object.Key, encoding []byte) *dedup.Riders {
	return o.b.c.replica.riders(place{peer, key}, encoding, o.mark)
}

// ridersOf are those of a change as it is sent first. A delta has none: a replica takes it only on top of all earlier
// changes.
func (o *op) ridersOf(peer ring.NodeID, change *engine.Change) *dedup.Riders {
	if change.Delta != nil || !o.b.c.replica.unshared.Any() {
		return nil
	}
	encoding, _ := change.Encoding()
	return o.riders(peer, change.Key, encoding)
}

// hold notes that another store holds the changes. mu is held.
func (o *op) hold() {
	for _, key := range o.once.unshared {
		o.b.c.replica.unshared.Shared(key, o.mark)
	}
	o.once.held, o.once.unshared = true, nil
}

// distrust notes that another attempt at the command takes effect: nobody is shown its keys until that of this one is
// taken back. mu is held.
func (o *op) distrust() {
	o.once.void = true
	u := &o.b.c.replica.unsure
	if o.b.doubt != nil {
		u.hurry(o.b.doubt)
		return
	}
	var keys []object.Key
	for i := range o.Changes {
		keys = append(keys, o.Changes[i].Key)
	}
	o.b.doubt = u.hold(keys)
}

// missed tells that the replica did not confirm the changes of the delivery: it may lack them, and nobody sends them
// again.
func (d *delivery) missed() {
	if d.b.c.Missed == nil {
		return
	}
	slots := &engine.SlotSet{}
	for i := range d.items {
		slots.Add(d.items[i].op.Slot)
	}
	d.b.c.Missed(d.peer, slots)
}
