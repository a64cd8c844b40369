package serial

import (
	"sync/atomic"
	"time"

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

// maxJump is the largest jump that goes unnoticed, and so the longest time for which one can block a slot.
const maxJump = time.Second

// offset returns the newest time of an entry's changes minus the monotonic clock, in milliseconds. It is 0 if there is
// no entry or no change.
func (c *clockCheck) offset(e *entry) int64 {
	if e == nil {
		return 0
	}
	var newest causal.Time
	for _, change := range e.uncommitted() {
		_, context, _ := contextsOf(change) // no acceptor votes for a malformed change
		newest = max(newest, context.Newest())
	}
	return max(0, newest.Milliseconds()-time.Since(c.started).Milliseconds())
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
