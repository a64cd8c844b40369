package apply

import (
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// A step on keys of several slots takes over the appliers concerned, runs one body, and writes what it has changed in one batch of storage. So a
// crash leaves all of it or nothing, and no task on those keys runs in between. Steps that come while the store is held run one after the other, and are
// written together: see joint.go.
//
// Appliers are taken over in the order of their numbers, so that two steps never wait for each other.

// Step is one body on the keys of several tasks.
type Step struct {
	// Tasks are the parts of the step, one for the keys of each slot. Their bodies are not run; their results are those of tasks.
	Tasks []*Task
	Body  txn.Body
	// Part is the index of the task that a key belongs to, and negative for a key of none. What a body reads of such a key may be of another moment, or not be
	// there, and the body must have all dropped then: see Access.Drop.
	Part func(object.Key) int

	done func()
	with *joint // while it runs
	err  error  // why it has changed nothing
	long bool   // the body was stopped, for it walks over many rows or has asked to leave

	leaves, left bool        // the body is to run optimistically, and has done so: see optimistic.go
	ahead        *optimistic // that run, until it is validated
}

// Together runs a step. It returns true when that is done; otherwise done is called once, later, from another goroutine.
func (all *Appliers) Together(step *Step, done func()) bool {
	step.done, step.left = done, false
	if all.base.Disk.Failed() {
		step.refuse(disk.ErrClosed)
		return true
	}
	if len(step.Tasks) > 0 && all.held.Load() > 0 && all.steps.Add(step, all) {
		return false
	}
	if !all.join(step).start() {
		return false
	}
	if step.long {
		all.runLongStep(step)
		return false
	}
	return true
}

// releaseSteps runs the steps that wait.
func (all *Appliers) releaseSteps() {
	steps := all.steps.Take()
	for rest := steps; len(rest) > 0; {
		n := min(len(rest), maxBatch)
		if all.join(rest[:n]...).start() {
			all.tell(rest[:n])
		}
		rest = rest[n:]
	}
	all.steps.GiveBack(steps)
}

// tell tells the submitters of steps that they are over. Long ones begin again.
func (all *Appliers) tell(steps []*Step) {
	for _, step := range steps {
		if step.long {
			all.runLongStep(step)
		} else {
			step.done()
		}
	}
}

// runLongStep runs a step that was stopped, by itself.
func (all *Appliers) runLongStep(step *Step) {
	if step.leaves {
		go all.runOptimistically(step)
		return
	}
	j := all.join(step)
	go j.runPatiently(j.shards)
}

// refuse gives all tasks an error, or none.
func (st *Step) refuse(err error) {
	st.err = err
	for _, t := range st.Tasks {
		if t.Err = err; err != nil {
			t.Changes = nil
		}
	}
}

// seize takes an applier over from the goroutine that drains it. Where there is one, the channel is closed when it has let go.
func (sh *shard) seize() <-chan struct{} {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.draining && !sh.dead {
		free := make(chan struct{})
		sh.seizing = append(sh.seizing, free)
		return free
	}
	sh.draining = true
	return nil
}

// yield gives the applier to the next that wants to take it over. mu is held.
func (sh *shard) yield() bool {
	if len(sh.seizing) == 0 {
		return false
	}
	close(sh.seizing[0])
	sh.seizing = sh.seizing[1:]
	return true
}

// handBack ends what seize began.
func (sh *shard) handBack() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch {
	case sh.yield():
	case sh.dead || sh.idle():
		sh.draining = false
	default:
		go sh.drain(-1)
	}
}
