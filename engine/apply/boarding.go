package apply

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/txn"
)

// While a commit group waits on a goroutine for a busy shard, new transactions join that group. Otherwise each would
// wait alone, commit alone and keep the shard busy for the next, and under steady load that convoy would never end.

// pendingGroup is the waiting commit group that accepts more transactions.
type boarding struct {
	mu      sync.Mutex // guards the fields below and group.txns
	joint   *joint
	awaited *shard
}

// open makes g the group that accepts transactions, replacing any other.
func (b *boarding) open(j *joint, awaited *shard) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.joint, b.awaited = j, awaited
}

// close stops g from accepting transactions.
func (b *boarding) close(j *joint) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.joint == j {
		b.joint = nil
	}
}

// absorb moves the transactions of from to the waiting group, if they need the shard it waits for and no shard that it
// will not acquire. Transactions without keys may take any time, and are not moved.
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

// start runs the group's transactions. It returns true if they have finished; otherwise another goroutine notifies
// their submitters.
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

// acquireAndRun waits for the missing shards and runs the transactions. A single transaction has no scan limit.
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
