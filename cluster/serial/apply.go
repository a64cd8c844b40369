package serial

import (
	"errors"
	"sync"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// application brings committed changes into the local store, those of each slot atomically. That is idempotent.
type application struct {
	s      *Service
	leader ring.NodeID
	// first means that this node has just committed the changes, rather than received them.
	first       bool
	usesReserve bool // a quorum needs the changes, so a nearly full disk takes them too
	done        func(missing []object.Slot, err error)

	slots []slotChanges
	tasks []*engine.Task
	rooms mem.Arena[object.Room]
	ran   func() // end, bound once
}

var applications sync.Pool

// keptSlots bounds the size of a pooled application.
const keptSlots = 1024

func (s *Service) newApplication(leader ring.NodeID) *application {
	a, reused := applications.Get().(*application)
	if !reused {
		a = &application{}
		a.ran = a.end
	}
	a.s, a.leader, a.first, a.usesReserve = s, leader, false, false
	return a
}

// add adds changes, which follow those that were added before. durable means that the registers of a majority have
// them, as durably as a write.
func (a *application) add(changes []engine.Proposal, durable bool) {
	for run := range bySlot(changes) {
		a.slots = append(a.slots, slotChanges{a: a, changes: run, rooms: a.rooms.Take(len(run))})
		c := &a.slots[len(a.slots)-1]
		c.Slot, c.Large, c.Unreported = run[0].Slot, sizeOf(run) > largeEntry, true
		c.Unforced = durable
	}
}

// start applies the changes, and flushes the log even if there are none. It does not block. done gets the slots whose
// changes the store could not take, and an error if it has failed.
func (a *application) start(anySlot object.Slot, done func(missing []object.Slot, err error)) {
	if len(a.slots) == 0 {
		a.slots = append(a.slots, slotChanges{a: a, Task: engine.Task{Slot: anySlot}})
	}
	for i := range a.slots {
		c := &a.slots[i]
		c.Func, a.tasks = c, append(a.tasks, &c.Task)
	}
	a.done = done
	if finished := a.s.Store.Do(a.tasks, a.ran); finished {
		a.end()
	}
}

func (a *application) end() {
	s, done := a.s, a.done
	var missing []object.Slot
	var failure error
	for i := range a.slots {
		switch c := &a.slots[i]; {
		case c.Err == nil:
			for j := 0; j < len(c.changes) && !a.first && s.ReplicaJournal.On(); j++ {
				s.ReplicaJournal.AddProposals(journal.Written, c.changes[j:j+1]) // each has its own time
			}
		case errors.Is(c.Err, engine.ErrClosed), errors.Is(c.Err, engine.ErrFailed):
			failure = c.Err
		case errors.Is(c.Err, errBehind) && (a.usesReserve || !s.Store.DiskNearlyFull()):
			s.backfill(a.leader, c.changes)
			fallthrough
		default:
			missing = append(missing, c.Slot)
		}
	}
	if len(a.slots) <= keptSlots {
		clear(a.slots)
		a.rooms.Clear()
		a.s, a.done, a.slots, a.tasks = nil, nil, a.slots[:0], a.tasks[:0]
		applications.Put(a)
	}
	done(missing, failure)
}

// slotChanges is the task that merges the changes of one slot.
type slotChanges struct {
	engine.Task
	a       *application
	changes []engine.Proposal
	rooms   []object.Room // one for each change, or none
	// background means that no vote waits for the task.
	background bool
	behind     object.Key // the cause of errBehind
}

// Keys implements engine.Keyed.
func (c *slotChanges) Keys(yield func(object.Key) bool) {
	for i := range c.changes {
		if !yield(c.changes[i].Key) {
			return
		}
	}
}

// DryRuns implements engine.DryRunner.
func (c *slotChanges) DryRuns(to *engine.DryRuns) {
	for _, change := range c.changes {
		to.AddChange(change.Key, change.Encoding, change.IsDelta)
	}
}

// Run implements engine.Func.
func (c *slotChanges) Run(access *engine.Access) {
	if c.a.first {
		access.MergeAsLeader()
	}
	if c.a.usesReserve {
		access.UseReservedSpace() // the vote reports a full disk, and then no more changes follow
	}
	for i := range c.changes {
		if change := &c.changes[i]; change.IsDelta {
			c.applyDelta(access, change)
		} else {
			mergeWhole(access, change, c.room(i))
		}
	}
}

// RunSimple implements txn.SimpleFunc, for a single change.
func (c *slotChanges) RunSimple(access *engine.SimpleAccess) bool {
	if c.changes[0].IsDelta {
		return false
	}
	o, err := object.DecodeIn(c.room(0), c.changes[0].Encoding)
	return err == nil && access.Merge(o, c.a.first)
}

func (c *slotChanges) room(i int) *object.Room {
	if i < len(c.rooms) {
		return &c.rooms[i]
	}
	return nil
}

func (c *slotChanges) applyDelta(access *engine.Access, change *engine.Proposal) {
	delta, err := access.DecodeDelta(change.Encoding)
	if err != nil {
		access.Refuse(err)
		return
	}
	if delta.CreatesString() && len(delta.Base) > 0 {
		access.Merge(change.Key, &object.Object{Context: delta.Base}) // the tombstone, which may have been reaped
	}
	deferred := !c.background && delta.PatchesSibling(access.Raw(change.Key))
	if deferred || !access.Apply(change.Key, delta, change.Encoding) {
		c.behind = change.Key
		access.Refuse(errBehind)
	}
}

func mergeWhole(access *engine.Access, change *engine.Proposal, room *object.Room) {
	if o, err := object.DecodeIn(room, change.Encoding); err != nil {
		access.Refuse(err)
	} else {
		access.Merge(change.Key, o)
	}
}
