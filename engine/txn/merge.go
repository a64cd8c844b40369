package txn

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/btree"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Merge joins another replica's object into the key. It creates no dot.
func (access *Access) Merge(key object.Key, o *object.Object) {
	own := access.Raw(key)
	if access.failed != nil || (own != nil && own.Context.CoversAll(o.Context)) {
		return
	}
	if err := access.base.Observe(o.Context.Newest()); err != nil {
		access.fail(err)
		return
	}
	joined := access.objects.Objects.Join(own, o)
	if mutant.LastArrivalWins {
		joined = &object.Object{Context: joined.Context, Cells: o.Cells, Birth: joined.Birth}
	}
	access.addMerged(key, access.pruned(key, joined))
}

// Import gives a key another store's object, whose pages are read on demand. It is only for a function that proposes.
func (access *Access) Import(key object.Key, exported []byte, read func(btree.PageID) ([]byte, error)) {
	o, err := record.Import(exported, btree.Import(read, access.fail), &access.objects, (*limit)(access))
	if err == nil {
		err = access.base.Observe(o.Context.Newest())
		access.addMerged(key, o)
	}
	access.fail(err)
}

// DecodeDelta is object.DecodeDelta for a delta that is needed only until the function ends.
func (access *Access) DecodeDelta(b []byte) (*object.Delta, error) {
	return access.objects.Objects.DecodeDelta(b)
}

// Apply applies another replica's delta to the key. It reports false and changes nothing if this store misses a change
// that the delta depends on, and so needs the whole object. encoded is the delta's encoding.
func (access *Access) Apply(key object.Key, d *object.Delta, encoded []byte) bool {
	own := access.Raw(key)
	if access.failed != nil {
		return true
	}
	if own != nil && own.Outline != nil {
		if ok := access.mayTouch(len(d.Touched)); !ok {
			return true
		}
	}
	o, ok := access.objects.Objects.Apply(own, d)
	if !ok && mutant.AppliesOverGaps {
		pretended := &object.Object{Context: d.Base}
		if own != nil {
			pretended = &object.Object{Context: own.Context.Merge(d.Base), Cells: own.Cells, Birth: own.Birth}
		}
		o, ok = object.Apply(pretended, d)
	}
	if !ok {
		return false
	}
	if own != nil && own.Context.Equal(o.Context) {
		return true
	}
	if err := access.base.Observe(d.Dot.Time); err != nil {
		access.fail(err)
		return true
	}
	access.addMerged(key, access.pruned(key, o))
	if o.HasTree() {
		access.deltas = append(access.deltas, BacklogEntry{Key: key, Dot: d.Dot, Delta: encoded})
	}
	return true
}

// Forget removes the key from this store without a tombstone, for example because it was handed to other replicas. The
// next local write starts a new actor epoch, since the store no longer knows what it wrote under the old one.
func (access *Access) Forget(key object.Key) {
	if !access.standalone && access.Raw(key) != nil {
		access.base.Forgotten.BySlot[key.Slot()].Add(1)
		access.base.Forgotten.All.Add(1)
	}
	access.Reap(key)
}

// Forgotten counts the calls of Forget in a cluster. Proposals must start a new actor epoch after those, too.
type Forgotten struct {
	All    atomic.Uint64
	BySlot [object.Slots]atomic.Uint32
}

// Reap is Forget for a tombstone that all replicas hold, so that no earlier version can return.
func (access *Access) Reap(key object.Key) {
	if access.Raw(key) != nil && access.failed == nil {
		access.addMerged(key, nil)
	}
}

// dropBacklog discards the deltas of a key whose context may stop covering them. A replica would apply them again.
func (access *Access) dropBacklog(key object.Key) {
	if access.base.KeepsBacklog.Load() {
		access.deltas = append(access.deltas, BacklogEntry{Key: key})
	}
}

func (access *Access) addMerged(key object.Key, o *object.Object) {
	e := access.entry(key)
	if o != nil && !access.asLeader {
		access.base.ForeignMerges[storage.SlotOf(e.Key.Group)].Add(1)
	}
	access.replace(e, o, merged)
}

// MergeAsLeader declares that the function merges whole transactions that this node has ordered.
func (access *Access) MergeAsLeader() { access.asLeader = true }

// Shared reports whether other regions write a key too.
func (access *Access) Shared(key object.Key) bool { return access.base.IsShared(key) }

// IsShared reports whether other regions write a key too.
func (b *Base) IsShared(key object.Key) bool {
	shared := b.Shared.Load()
	return shared != nil && (*shared)(key)
}

// RollBack replaces the local object with o, the other replicas' version, to undo a local write that none of them
// accepted. It reports false and changes nothing if this store has seen another store's write that o misses.
//
// self is this store's id. Local writes after until are not given up either; 0 means no such bound. As after Forget,
// the next local write starts a new actor epoch.
func (access *Access) RollBack(key object.Key, o *object.Object, self causal.Node, until causal.Time) bool {
	own := access.Raw(key)
	if o == nil {
		o = &object.Object{}
	}
	if access.failed != nil {
		return false
	}
	if own != nil {
		for _, e := range own.Context {
			mine := e.Node == self && (until == 0 || e.Time <= until)
			if !mine && !o.Context.Covers(causal.Dot(e)) {
				return false
			}
		}
	}
	if err := access.base.Observe(o.Context.Newest()); err != nil {
		access.fail(err)
		return false
	}
	access.addMerged(key, &object.Object{Context: o.Context, Cells: o.Cells})
	access.dropBacklog(key)
	return true
}

// Adopt replaces a key's object with one whose tree, if it has any, is that of a builder. The builder is closed when
// the function has ended.
func (access *Access) Adopt(key object.Key, o *object.Object, from *record.Builder) {
	access.writer.Own(from)
	access.addMerged(key, o)
	access.UseReservedSpace() // the data is already stored
}

// Reindex moves a key whose deadline was extended to its place in the expiry index.
func (access *Access) Reindex(key object.Key) {
	if e := access.entry(key); e.current != nil && e.Header.Due != record.Due(e.current) {
		access.replace(e, e.current, reindexed)
	}
}
