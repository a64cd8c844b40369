package coordinator

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/cluster/dedup"
)

func TestRecordedRepliesSurviveTheReuseOfACommand(t *testing.T) {
	var c Command
	var recorded [][]byte
	for i := range 200 {
		c.RequestID = dedup.RequestID{Origin: 1, Number: uint64(i + 1)}
		c.Reply = fmt.Append(c.Reply, i)
		recorded = append(recorded, c.Reply)
		if i%70 == 5 {
			c.Reply, c.Err = c.Reply[:0], ErrNoQuorum
		}
		c.reset()
	}
	for i, reply := range recorded {
		if string(reply) != fmt.Sprint(i) {
			t.Errorf("reply %d became %q", i, reply)
		}
	}
}
