package txn

import (
	"cmp"
	"math"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// prepare computes the results of the function's writes, and encodes them for the commit and for other stores.
func (r *Runner) prepare() {
	access := &r.access
	kept := access.writes[:0]
	for _, e := range access.writes {
		if access.finish(e) {
			kept = append(kept, e)
		}
	}
	clear(access.writes[len(kept):])
	access.writes = kept
	if access.opts.Propose {
		access.refuseLongPatches()
	}
	if access.failed == nil && access.opts.dry {
		access.readForCommit()
		return
	}
	if access.failed == nil {
		r.logged = access.describeWrites()
	}
	if access.failed == nil && access.opts.Propose {
		r.proposals = access.encodeProposals() // which may read trees, and so be stopped
	}
	if access.failed != nil || access.opts.Propose {
		return
	}
	access.encodesInShard, access.opts.MayRestart = access.opts.MayRestart, false
	for _, e := range access.writes {
		access.pace()
		access.writer.Refusable = e.edit != nil || e.origin == assigned // a merged change is committed elsewhere
		access.encode(e)
	}
	if err := access.writer.Err(); err == record.ErrDiskFull {
		access.fail(err)
	}
	if access.encodesInShard = false; access.failed == nil {
		access.writer.Prepare()
	}
}

// forgotten is the result of a key that is left without a record.
var forgotten = &object.Object{}

// finish sets an entry's result, and reports whether there is anything to write.
func (access *Access) finish(e *entry) bool {
	access.pace()
	e.part = access.opts.Scope.PartOf(e.Key.Key)
	if e.edit != nil {
		access.advance(e.edit)
		if keep := access.finishRedundant(e.edit); !keep {
			e.edit = nil
		}
	}
	switch {
	case e.part.Changes == nil:
		return false
	case e.edit != nil:
		e.result = access.prunedResultOf(e.Key.Key, e.edit)
		if e.isHint() {
			e.hint = &record.Hint{Debts: record.Owe(e.debts(), e.part.FallbackFor, access.opts.Now), Object: e.result}
		}
	case e.isHint(): // what a fallback only merged in order to read is discarded
		return e.hint != nil
	case e.origin == notReplaced || access.opts.Propose:
		return false
	default:
		e.result = cmp.Or(e.current, forgotten)
		access.checkSpace(e)
	}
	access.mayContinue(!e.isHint() && access.isLong(e))
	return true
}

func (access *Access) resultOf(e *object.Edit) *object.Object {
	if !access.opts.dry { // it counts what it drops
		access.base.limitSiblings(e)
	}
	if e.InTree() {
		return e.ResultInTree(access.objects.Objects.OutlineRoom())
	}
	return e.ResultIn(access.objects.Objects.Room())
}

// isLong reports whether writing an entry's result copies so many bytes that others should not wait for it.
func (access *Access) isLong(e *entry) bool {
	o, size := e.result, 0
	for i := range o.Cells {
		for j := range o.Cells[i].Versions {
			size += o.Cells[i].Versions[j].Len()
		}
	}
	limit := access.base.LongBytes
	if size <= limit || o.Text() == nil {
		return size > limit
	}
	encodesAll := access.opts.Propose && !(e.edit.Patched() && access.proposesDelta(e))
	return encodesAll || o.Text().ToWrite() > limit
}

// put adds an entry to the writer's batch, and returns its record.
func (access *Access) put(e *entry) (value []byte) {
	switch {
	case e.isHint():
		value = access.writer.PutHint(&e.Stored, e.hint.OrNone())
	case e.origin == reindexed:
		value = access.writer.Put(&e.Stored, e.result, math.MaxInt64)
	default:
		value = access.writer.Put(&e.Stored, e.result, access.keepAfter())
	}
	e.flags, e.size = storage.FlagsOf(value), len(value)
	return value
}

// keepAfter returns that argument of record.Writer.Put. A store in memory evicts by the index, which must be exact.
func (access *Access) keepAfter() int64 {
	if access.base.DB.InMemory() {
		return math.MaxInt64
	}
	return access.opts.Now
}

// encode is put, and also sets the entry's Change.
func (access *Access) encode(e *entry) {
	base, value := access.base, access.put(e)
	if !e.isHint() && e.Object.HasTree() && (!e.result.HasTree() || storage.TreeOf(value) == 0) {
		defer access.dropBacklog(e.Key.Key) // the key can now be pruned or reaped; this change's delta goes too
	}
	c, o, backlog := &e.change, e.result, base.KeepsBacklog.Load()
	c.Key = e.Key.Key
	switch {
	case !e.reported():
		return
	case e.edit == nil || e.isHint():
		c.Delta = e.delta
	case access.standalone && !backlog:
		c.Standalone = true
		return
	case base.sendsDelta(o):
		c.Delta, c.Patched = e.edit.AppendDelta(nil, o), e.edit.Patched()
		c.Recreated = e.current != nil && e.current.Tombstone()
		if backlog && o.HasTree() {
			access.deltas = append(access.deltas, BacklogEntry{Key: c.Key, Dot: e.edit.Dot(), Delta: c.Delta})
		}
	default:
		c.whole, c.birth = object.Append(mem.Uninitialized(len(value)+wholeOverhead), o), o.Birth
		return
	}
	c.record, c.db = mem.Append(nil, value), base.DB
}

// wholeOverhead is how much longer the encoding of a small object usually is than its record.
const wholeOverhead = 32

// reported reports whether the entry's task gets a Change.
func (e *entry) reported() bool {
	return e.edit != nil || e.origin == renamed || e.origin == assigned ||
		(e.origin == merged && !e.isHint() && !e.part.Unreported)
}

// checkSpace refuses a merge that grows an object while the disk is nearly full. Clients' commands are checked by their
// caller, since only it knows which commands may add data.
func (access *Access) checkSpace(e *entry) {
	db := access.base.DB
	if db.NearlyFull() && access.failed == nil && !access.anySpace && content(e.result) > content(e.Object) {
		db.Disk().NoteRefused()
		access.fail(record.ErrDiskFull)
	}
}

// UseReservedSpace exempts the function's merges from checkSpace.
func (access *Access) UseReservedSpace() { access.anySpace = true }

// SetReplicasFull tells the function's commands whether the disks of other replicas leave no space for their changes.
func (access *Access) SetReplicasFull(full bool) { access.replicasFull = full }

// ReplicasFull returns what SetReplicasFull has set.
func (access *Access) ReplicasFull() bool { return access.replicasFull }

// content estimates the bytes that an object holds for clients. Its context and deadline, which deletes write too, are
// not counted.
func content(o *object.Object) (size int64) {
	if o == nil {
		return 0
	}
	sizeOf := func(c object.Cell) int64 {
		if len(c.Versions) == 0 || c.Name == object.ExpiryCell {
			return 0
		}
		return int64(c.Size())
	}
	for _, c := range o.Cells {
		size += sizeOf(c)
	}
	if k := o.Outline; k != nil {
		size += k.Bytes
		for _, c := range k.Changed {
			size += sizeOf(c) - sizeOf(object.Cell{Name: c.Name, Versions: k.Stored(c.Name)})
		}
	}
	return size
}
