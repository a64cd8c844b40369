package apply

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// Task is one unit of work on the keys of one slot.
type Task struct {
	Slot object.Slot
	Body txn.Body
	// StandsFor are owners that the task stands in for: it reads and edits the hints of its keys in place of the objects, and
	// what it changes is owed to them. nil: it does not.
	StandsFor []row.Owner
	// Large says that the task writes megabytes: it is run on a goroutine of its own, so that its submitter does not wait.
	Large bool
	// Behind says that the task runs behind whatever came before it for its slot, also where that takes long and is on other keys.
	Behind bool
	// By is whose doing the task is, for an observer; 0 when nobody asks.
	By uint64
	// Room is memory for Changes, which a submitter may bring for a task on several keys.
	Room []txn.Change

	// Changes are the objects that the task made or merged, one for each key that is different now.
	Changes []txn.Change
	// Err is why nothing was changed: the store was closed, or the body panicked. With disk.ErrFailed alone that is not certain.
	Err error

	group  *group
	room   [1]txn.Change // for Changes
	beside *detour       // of a task that has run beside the applier, or does
	away   bool          // the applier is not to finish it in this batch
}

// group is the tasks of one Do.
type group struct {
	left atomic.Int32
	done func()
}

func (t *Task) finish() {
	if g := t.group; g.left.Add(-1) == 0 && g.done != nil {
		g.done()
	}
}

// refuse finishes tasks that will not run, or not to their end.
func refuse(tasks []*Task, why error) {
	for _, t := range tasks {
		if b := t.beside; b != nil && !t.away {
			refuse(b.tasks[1:], why) // they came with it
		}
		t.Err, t.Changes = why, nil
		t.finish()
	}
}

// changed visits the keys that the task has changed, and reports whether all were wanted.
func (t *Task) changed(visit func(object.Key) bool) bool {
	for i := range t.Changes {
		if !visit(t.Changes[i].Key) {
			return false
		}
	}
	return true
}
