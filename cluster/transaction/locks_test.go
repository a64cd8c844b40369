package transaction

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// A coordinator drops a request that has waited for a timeout, and sends no answer.
func TestAnUnansweredLockRequestIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := locks{r: &Runner{Options: Options{
			CheckUnresponsive: func(ring.NodeID, int) bool { return false },
			HedgeDelay:        func() time.Duration { return time.Second / 10 },
			Timeout:           func() time.Duration { return time.Second },
		}}}
		if granted := l.await(map[ring.NodeID][]object.Key{"self": nil}, nil); granted {
			t.Error("the lock was granted")
		}
	})
}
