// Package apply has the appliers of a store, which alone change its keys.
//
// Each has a run of slots, and runs the tasks on them in the order they were submitted: an atomic command needs no lock. All tasks that wait are one batch, which is
// written and then shown to readers (shard.go). What a task makes of its keys is told by packages txn and batch.
//
//   - A task that would hold up others runs beside its applier: beside.go.
//   - A step on keys of several slots takes their appliers over: together.go, and boarding.go where it has to wait.
//   - An object that is too large for one message comes cell by cell: copy.go.
package apply

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// Appliers are those of one store. All methods may be called from any goroutine.
type Appliers struct {
	// Round runs a function while the store is held, so that what it submits runs together. It is set before the first step.
	Round func(func())

	base    *txn.Base
	shards  []*shard
	batches []*batch.Batch // theirs
	logs    atomic.Bool    // changes of large collections are kept in the backlog

	held     atomic.Int32 // Hold without Release
	steps    Waiting[*Step]
	joints   sync.Pool // of *joint
	boarding boarding

	// room is one for each task that runs beside an applier, besides counts those that do or are about to, and returned says that one is back.
	room     chan struct{}
	besides  atomic.Int32
	returned chan struct{}
	running  sync.WaitGroup

	changeLog changelog.Log
}

// New returns so many appliers. base is complete when the first task comes.
func New(base *txn.Base, shards int) *Appliers {
	all := &Appliers{base: base, room: make(chan struct{}, besideAtOnce), returned: make(chan struct{}, 1)}
	all.joints.New = func() any { return &joint{all: all} }
	for i := range shards {
		// The slots of applier i are those with slot·shards/Slots = i.
		first, end := (i*object.Slots+shards-1)/shards, ((i+1)*object.Slots+shards-1)/shards
		b := batch.New(base.Base, i, first, end)
		all.batches, all.shards = append(all.batches, b), append(all.shards, newShard(all, b))
	}
	return all
}

func (all *Appliers) shard(slot object.Slot) *shard { return all.shards[all.index(slot)] }

func (all *Appliers) index(slot object.Slot) int { return int(slot) * len(all.shards) / object.Slots }

// Parts are what the appliers share with readers, in the order of their slots.
func (all *Appliers) Parts() (parts []*lookup.Part) {
	for _, sh := range all.shards {
		parts = append(parts, &sh.batch.Part)
	}
	return parts
}

// Batch is that of a slot's applier, and Batches are all. Others may use what has locks of its own: summaries, the backlog, and what readers share.
func (all *Appliers) Batch(slot object.Slot) *batch.Batch { return all.shard(slot).batch }

// Batches are those of all appliers.
func (all *Appliers) Batches() []*batch.Batch { return all.batches }

// Log says whether changes of large collections are kept in the backlog.
func (all *Appliers) Log(on bool) { all.logs.Store(on) }

// Do runs tasks in their slots' appliers. Tasks of one slot run in the order they were submitted, and those of one Do
// that share an applier run in their order there. It returns true when all are finished; otherwise done, which may be
// nil when nobody waits, is called once, later, from another goroutine.
func (all *Appliers) Do(tasks []*Task, done func()) bool {
	if len(tasks) == 0 {
		return true
	}
	if all.base.Disk.Failed() {
		for _, t := range tasks {
			t.Err = disk.ErrClosed
		}
		return true
	}
	g := &group{done: done}
	g.left.Store(int32(len(tasks)) + 1)
	for _, t := range tasks {
		t.group = g
	}
	if len(all.shards) == 1 {
		all.shards[0].submit(tasks...)
	} else {
		all.scatter(tasks)
	}
	return g.left.Add(-1) == 0
}

// scatter submits each task to its applier, runs of the same applier together.
func (all *Appliers) scatter(tasks []*Task) {
	var buf [64]*Task
	for i, sh := range all.shards {
		mine := buf[:0]
		for _, t := range tasks {
			if all.index(t.Slot) == i {
				mine = append(mine, t)
			}
		}
		if len(mine) > 0 {
			sh.submit(mine...)
		}
	}
}

// Hold keeps what is submitted from now on waiting until Release: a caller that is about to submit much, task by task, has it
// run together. The time between must be short, for the tasks of others wait too.
func (all *Appliers) Hold() { all.held.Add(1) }

// Held reports whether what is submitted waits.
func (all *Appliers) Held() bool { return all.held.Load() > 0 }

// Release runs what waits, on this goroutine. Every Hold is followed by one Release.
//
// A task is queued and held looked at under the applier's lock. So a task that saw the hold is in the queue before Release
// looks there.
//
// What the submitters of steps go on with waits in turn, so that it runs together, too.
func (all *Appliers) Release() {
	for all.steps.some() {
		all.releaseTasks()
		all.releaseSteps()
	}
	all.held.Add(-1)
	all.releaseTasks()
	all.releaseSteps()
}

func (all *Appliers) releaseTasks() {
	for _, sh := range all.shards {
		sh.release()
	}
}

// Control runs a function as the applier of a slot, between two batches. It returns false when the store has failed and the function did not run.
func (all *Appliers) Control(slot object.Slot, f func()) bool { return all.shard(slot).control(f) }

// Settle returns when all have ended the batches that they are at: what was committed before is shown to readers then. It returns false when the store has failed.
func (all *Appliers) Settle() bool {
	for _, sh := range all.shards {
		if !sh.control(func() {}) {
			return false
		}
	}
	return true
}

// Pause holds every applier between two batches until resume is called. Their batches are the caller's meanwhile.
func (all *Appliers) Pause() (resume func()) {
	release := make(chan struct{})
	var held, left sync.WaitGroup
	held.Add(len(all.shards))
	for _, sh := range all.shards {
		left.Go(func() {
			ran := sh.control(func() {
				held.Done()
				<-release
			})
			if !ran {
				held.Done()
			}
		})
	}
	held.Wait()
	return func() {
		close(release)
		left.Wait()
	}
}

// Beside is how many tasks run beside the appliers.
func (all *Appliers) Beside() int { return int(all.besides.Load()) }

// Close waits for all tasks that were submitted. Nothing may be submitted after.
func (all *Appliers) Close() {
	for {
		before := all.besides.Load()
		for _, sh := range all.shards {
			_ = sh.control(func() {})
		}
		switch now := all.besides.Load(); {
		case now > 0:
			<-all.returned
		case before == 0:
			all.running.Wait()
			return
		}
	}
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
