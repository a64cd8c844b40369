package antientropy

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A store may drop its copy of a slot once other replicas cover it, meaning that each key's context there covers the
// context here. Merkle trees establish that for nearly all keys at once, because equal contexts imply equal objects. A
// difference may be caused by newer writes that bypass this store, so nothing is fetched. The local object is sent
// instead, and a peer that has merged it covers it from then on, because contexts only grow.

// Cover makes a peer cover all versions that this node currently holds of the slots. It succeeds once the peer has them
// on disk and confirms that it is a primary of the slots in the given ring version.
func (r *Repairer) Cover(ctx context.Context, peer ring.NodeID, slots *engine.SlotSet, version uint64) error {
	b := Bracket{Call: func(kind uint8, request []byte) ([]byte, error) { return r.call(ctx, peer, kind, request) }}
	return b.Do(slots, version, func() error { return r.compare(ctx, peer, slots, r.send) })
}

// send sends this node's objects of the differing keys to the peer, a page at a time.
func (r *Repairer) send(ctx context.Context, peer ring.NodeID, found []Difference) error {
	_, err := r.sendPages(ctx, peer, kindCover, found, func(int, *object.Object) bool { return true })
	return err
}

// Bracket makes what a peer acknowledges durable, so that the sender may delete its own copy. A sync afterwards is not
// enough, because the peer may have lost power and restarted in between. So its store's epoch is read before and after.
// Consecutive calls of Do share the reading between them, and cost one sync each.
type Bracket struct {
	// Call sends a request to the peer's Repairer, and returns the response.
	Call  func(kind uint8, request []byte) ([]byte, error)
	epoch uint64 // as last read; 0 before that
}

// Do runs work. It succeeds if the peer then has on disk all that it has acknowledged meanwhile, and confirms that it
// is a primary of the slots in the given ring version.
func (b *Bracket) Do(slots *engine.SlotSet, version uint64, work func() error) error {
	if b.epoch == 0 {
		if err := b.hold(slots, version); err != nil {
			return err
		}
	}
	before := b.epoch
	if err := work(); err != nil {
		return err
	}
	if err := b.hold(slots, version); err != nil {
		return err
	}
	if b.epoch != before {
		return errRestarted
	}
	return nil
}

// errRestarted means that a peer reopened its store, so what it acknowledged earlier may be lost.
var errRestarted = fmt.Errorf("%w: it has restarted", errPeerGone)

// hold makes the peer sync and confirm that it is a primary of the slots in the given ring version, and reads the epoch
// of its store.
func (b *Bracket) hold(slots *engine.SlotSet, version uint64) error {
	response, err := b.Call(kindHold, appendSlots(binary.BigEndian.AppendUint64(nil, version), slots))
	if err != nil {
		return err
	}
	reader := wire.NewReader(response)
	b.epoch = reader.Uint64()
	return reader.Err(ErrMalformed)
}

// serveHold responds with the store's epoch, once all earlier merges are on disk.
func (r *Repairer) serveHold(payload []byte, set *engine.SlotSet) ([]byte, error) {
	asked := wire.NewReader(payload)
	version, slots := asked.Uint64(), readSlots(&asked)
	if err := asked.Err(ErrMalformed); err != nil {
		return nil, err
	}
	if both, _ := intersect(slots, set); *both != *slots || r.o.Ring().Version() != version {
		return nil, ErrNotShared
	}
	if err := r.o.Store.Sync(); err != nil {
		return nil, fmt.Errorf("sync: %w", err)
	}
	return binary.BigEndian.AppendUint64(nil, r.o.Store.Epoch()), nil
}

// serveCover merges the objects that a peer is about to drop. It fails if any of them is refused.
func (r *Repairer) serveCover(payload []byte, set *engine.SlotSet) error {
	items, err := decodeMerge(payload, set)
	if err != nil {
		return err
	}
	r.stats.received.Add(uint64(len(items)))
	return MergePage(r.o.Store, items)
}

// DropSlot erases a slot from the store, provided that Store.Changed still equals changed. It returns the number of
// erased keys. Keys that change during the drop are kept.
func DropSlot(store *engine.Store, slot object.Slot, changed uint64) (dropped int, err error) {
	set := &engine.SlotSet{}
	set.Add(slot)
	var items []item
	err = store.Scan(set, engine.Cursor{}, func(_ engine.Cursor, key object.Key, o *object.Object) bool {
		items = append(items, item{key, o.Context.Digest()})
		return true
	})
	if err != nil || store.Changed(slot) != changed {
		return 0, err
	}
	for len(items) > 0 {
		n := min(len(items), dropAtOnce)
		forgot, err := forgetAll(store, items[:n], func(i item) engine.Func { return &dropTxn{i} })
		if err != nil {
			return dropped, err
		}
		dropped, items = dropped+forgot, items[n:]
	}
	return dropped, nil
}

// dropAtOnce is the number of keys erased in one batch.
const dropAtOnce = 512

// dropTxn erases a key if its digest is unchanged.
type dropTxn struct{ item }

// Run erases the key.
func (d *dropTxn) Run(access *engine.Access) {
	if digestOf(access.Raw(d.key)) == d.digest {
		access.Forget(d.key)
	}
}

// DryRuns implements engine.DryRunner.
func (d *dropTxn) DryRuns(to *engine.DryRuns) {
	to.Add(d.key, func(access *engine.Access) { access.Reap(d.key) })
}
