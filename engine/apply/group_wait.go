package apply

import (
	"slices"
	"sync"
)

// While a commit group waits on a goroutine for a busy shard, new transactions join that group. Otherwise each would
// wait alone, commit alone and keep the shard busy for the next, and under steady load that convoy would never end.

// pendingGroup is the waiting commit group that accepts more transactions.
type pendingGroup struct {
	mu      sync.Mutex // guards the fields below and group.txns
	group   *commitGroup
	awaited *shard
}

// open makes g the group that accepts transactions, replacing any other.
func (b *pendingGroup) open(g *commitGroup, awaited *shard) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.group, b.awaited = g, awaited
}

// close stops g from accepting transactions.
func (b *pendingGroup) close(g *commitGroup) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.group == g {
		b.group = nil
	}
}

// absorb moves the transactions of from to the waiting group, if they need the shard it waits for and no shard that it
// will not acquire. Transactions without keys may take any time, and are not moved.
func (b *pendingGroup) absorb(from *commitGroup) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	to := b.group
	if to == nil || len(to.txns)+len(from.txns) > maxBatch || !slices.Contains(from.shards, b.awaited) ||
		slices.ContainsFunc(from.txns, func(s *Txn) bool { return len(s.Tasks) == 0 }) ||
		slices.ContainsFunc(from.shards, func(sh *shard) bool { return !slices.Contains(to.shards, sh) }) {
		return false
	}
	to.txns = append(to.txns, from.txns...)
	clear(from.txns)
	from.txns = from.txns[:0]
	return true
}

// start runs the group's transactions. It returns true if they have finished; otherwise another goroutine notifies
// their submitters.
func (g *commitGroup) start() bool {
	if g.all.pending.absorb(g) {
		g.recycle()
		return false
	}
	for i, sh := range g.shards {
		if free := sh.acquire(); free != nil {
			g.all.pending.open(g, sh)
			go func() {
				<-free
				g.acquireAndRun(g.shards[i+1:])
			}()
			return false
		}
	}
	if g.all.base.Committing.Held() || g.all.base.DB.UsesDevice() { // it may wait, for txn_large.go or for reads
		go g.acquireAndRun(nil)
		return false
	}
	g.run()
	g.recycle()
	return true
}

// acquireAndRun waits for the missing shards and runs the transactions.
func (g *commitGroup) acquireAndRun(missing []*shard) {
	for _, sh := range missing {
		if free := sh.acquire(); free != nil {
			<-free
		}
	}
	all := g.all
	all.pending.close(g)
	g.run()
	txns := slices.Clone(g.txns)
	g.recycle()
	if len(txns) == 1 {
		all.finishTxns(txns)
		return
	}
	all.WhileHeld(func() { all.finishTxns(txns) })
}
