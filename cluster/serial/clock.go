package serial

import (
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
)

// clockCheck notices that a leader's timestamps have jumped ahead.
//
// Acceptors refuse changes from far in the future. If the leader itself accepted them, each later leader that found the
// entry would have to propose it again, in vain until that time came. So after a jump the leader votes last, once its
// vote completes a quorum. Doing that always would put two syncs in a row.
type clockCheck struct {
	started time.Time
	// accepted is the offset of the latest changes that a quorum has accepted from this node.
	accepted atomic.Int64
}

// maxJump is the largest jump that goes unnoticed, and so the longest time for which one can block a group.
const maxJump = time.Second

// offset returns the newest time of an entry minus the monotonic clock, in milliseconds. It is 0 if that time is.
func (c *clockCheck) offset(newest causal.Time) int64 {
	return max(0, newest.Milliseconds()-time.Since(c.started).Milliseconds())
}

func newestOf(changes []engine.Proposal) (newest causal.Time) {
	for _, change := range changes {
		_, context, _ := contextsOf(change)
		newest = max(newest, context.Newest())
	}
	return newest
}

func (c *clockCheck) jumped(offset int64) bool {
	return offset > c.accepted.Load()+maxJump.Milliseconds()
}

// accept notes the offset of an entry that a quorum has accepted.
func (c *clockCheck) accept(offset int64) {
	if offset > 0 {
		c.accepted.Store(offset)
	}
}
