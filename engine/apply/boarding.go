package apply

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/txn"
)

// A joint that finds an applier at work waits for it on a goroutine. Steps that come meanwhile board that joint. Else each would wait by itself and have a commit
// of its own, and keep the applier at work for the next: such a line does not end while clients go on.

// boarding is the joint that takes further steps.
type boarding struct {
	mu      sync.Mutex // guards the rest, and the steps of joint
	joint   *joint
	awaited *shard
}

// open has a joint take further steps, in place of any other.
func (b *boarding) open(j *joint, awaited *shard) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.joint, b.awaited = j, awaited
}

// close ends that.
func (b *boarding) close(j *joint) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.joint == j {
		b.joint = nil
	}
}

// board moves the steps of a joint to that which waits, if they would wait for the same applier and need no further one. Steps without keys may take any time, and stay.
func (b *boarding) board(from *joint) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	to := b.joint
	if to == nil || len(to.steps)+len(from.steps) > maxBatch || !slices.Contains(from.shards, b.awaited) ||
		slices.ContainsFunc(from.steps, func(s *Step) bool { return len(s.Tasks) == 0 }) ||
		slices.ContainsFunc(from.shards, func(sh *shard) bool { return !slices.Contains(to.shards, sh) }) {
		return false
	}
	for _, step := range from.steps {
		step.with = to
	}
	to.steps = append(to.steps, from.steps...)
	clear(from.steps)
	from.steps = from.steps[:0]
	return true
}

// start runs the steps. It returns true when that is done; otherwise another goroutine tells their submitters.
func (j *joint) start() bool {
	if j.all.boarding.board(j) {
		j.giveBack()
		return false
	}
	for i, sh := range j.shards {
		if free := sh.seize(); free != nil {
			j.all.boarding.open(j, sh)
			go func() {
				<-free
				j.runPatiently(j.shards[i+1:])
			}()
			return false
		}
	}
	j.run(txn.Patience)
	j.giveBack()
	return true
}

// runPatiently takes over the shards that the joint does not have yet, and runs the steps. One by itself may walk over any number of rows.
func (j *joint) runPatiently(missing []*shard) {
	for _, sh := range missing {
		if free := sh.seize(); free != nil {
			<-free
		}
	}
	all := j.all
	all.boarding.close(j)
	most := txn.Patience
	if len(j.steps) == 1 {
		most = txn.Boundless
	}
	j.run(most)
	steps := slices.Clone(j.steps)
	j.giveBack()
	if len(steps) == 1 {
		all.tell(steps)
		return
	}
	all.Round(func() { all.tell(steps) })
}
