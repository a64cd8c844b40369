package route

import (
	"errors"
	"testing"

	"github.com/kindredkv/kindred/cluster/dedup"
)

// TestOutcomesBeginEmpty checks that nothing of one response leaks into the next, and that no large reply is kept.
func TestOutcomesBeginEmpty(t *testing.T) {
	var o outcomes
	for round, n := range []int{2, 5, 1, keptOutcomes + 1, 3} {
		reqIDs := make([]dedup.RequestID, n)
		reqIDs[n-1].Number = uint64(round)
		commands := o.take(reqIDs)
		if len(commands) != n {
			t.Fatalf("%d commands, want %d", len(commands), n)
		}
		for i, c := range commands {
			if c.RequestID != reqIDs[i] || len(c.Reply) > 0 || cap(c.Reply) > keptReply || c.Err != nil {
				t.Fatalf("round %d: command %d begins as %+v", round, i, c)
			}
			c.Reply, c.Err = append(c.Reply, make([]byte, 1+i%2*keptReply)...), errors.New("refused")
		}
		o.clear(n)
	}
}
