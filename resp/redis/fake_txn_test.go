package redis

import (
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// RunTxn runs a transaction in the store, with one part per key. If the store is standalone, runs of three such
// transactions alternate with dynamic ones.
func (c *fakeCluster) RunTxn(s *cluster.Txn, done func()) bool {
	if c.beforeTxn != nil {
		c.beforeTxn()
	}
	c.txnQuorum.Store(s.Quorum)
	s.AtFirstPrimary, s.Err = true, nil
	c.mu.Lock()
	c.txns++
	down, dynamic := c.txns == c.downAt, c.Standalone() && len(s.Keys) > 0 && c.txns/3%2 == 0
	c.mu.Unlock()
	if down {
		s.Err = cluster.ErrClusterDown
		return true
	}
	parts := make(map[object.Key]int, len(s.Keys)) // counted from 1, so that other keys get part -1
	for i, key := range s.Keys {
		parts[key] = i + 1
	}
	txn := &engine.Txn{Part: func(key object.Key) int { return parts[key] - 1 }}
	txn.Func = funcOf(func(access *engine.Access) {
		s.Func.Run(access)
		s.Err = access.Refused()
		if access.Stopped() {
			c.stopped.Store(true)
		}
	})
	for _, key := range s.Keys {
		txn.Tasks = append(txn.Tasks, &engine.Task{Slot: key.Slot(), Origin: s.By})
	}
	if dynamic {
		txn.Part, txn.Keys, txn.Tasks = nil, len(s.Keys), []*engine.Task{{Func: declared{keys: s.Keys}, Origin: s.By}}
	}
	over := func() {
		if s.Err == nil {
			s.OnCommit()
		}
	}
	if !c.store.Transact(txn, func() { over(); done() }) {
		return false
	}
	over()
	return true
}

// declared is the keys that a dynamic transaction knows in advance.
type declared struct {
	engine.Func
	keys []object.Key
}

func (d declared) Keys(yield func(object.Key) bool) { slices.Values(d.keys)(yield) }

func (c *fakeCluster) ValidatesReads(ring.Quorum, int) bool { return false }
func (c *fakeCluster) ReportUses([]object.Key)              {}
