package apply

import (
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// A transaction over several slots acquires their shards, runs one txn function, and writes its changes in one disk
// batch. It is therefore atomic across crashes, and no task on its keys runs in between. Transactions submitted while
// the store is held run one after another and commit together: see group_commit.go.
//
// Shards are acquired in ascending order, so transactions cannot deadlock.

// Txn is a transaction: one txn function on the keys of several tasks.
type Step struct {
	// Tasks are the parts of the transaction, one per slot. Their own functions are not run, but they receive the
	// results.
	Tasks []*Task
	Body  txn.Body
	// Part returns the index of the task that a key belongs to, or a negative number if there is none. A read of such a
	// key may be inconsistent or incomplete, so the function must then abort: see txn.Access.Abort.
	Part func(object.Key) int

	done func()
	with *joint // set while it runs
	err  error  // why it changed nothing
	long bool   // its function exceeded the scan limit or asked to run optimistically

	leaves, left bool        // see optimistic.go
	ahead        *optimistic // the optimistic run, until it is validated
}

// Transact runs a transaction. It returns true if that has finished; otherwise done is called once, later, from another
// goroutine.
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

// releaseTxns runs the transactions that were queued during a hold.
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

// finishTxns notifies the submitters of finished transactions, and restarts the long ones.
func (all *Appliers) tell(steps []*Step) {
	for _, step := range steps {
		if step.long {
			all.runLongStep(step)
		} else {
			step.done()
		}
	}
}

// runLongTxn restarts a stopped transaction on its own goroutine.
func (all *Appliers) runLongStep(step *Step) {
	if step.leaves {
		go all.runOptimistically(step)
		return
	}
	j := all.join(step)
	go j.runPatiently(j.shards)
}

// setErr sets the error, which may be nil, of the transaction and all its tasks.
func (st *Step) refuse(err error) {
	st.err = err
	for _, t := range st.Tasks {
		if t.Err = err; err != nil {
			t.Changes = nil
		}
	}
}

// acquire takes the shard for a commit group. It returns nil on immediate success, and otherwise a channel that is
// closed when the shard is handed over.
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

// yield hands the shard to the next waiting commit group, and reports whether there is one. mu must be held.
func (sh *shard) yield() bool {
	if len(sh.seizing) == 0 {
		return false
	}
	close(sh.seizing[0])
	sh.seizing = sh.seizing[1:]
	return true
}

// relinquish undoes acquire.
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
