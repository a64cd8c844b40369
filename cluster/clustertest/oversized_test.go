package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// Transactions on the same keys run as one. If one is too large for that, the others must not time out one by one.
func TestOversizedTransactionDoesNotFailItsGroup(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		const transactions, oversized = 30, 3
		c.slowLinks(20 * time.Millisecond)
		c.wantWords(t, 0, "mset a 0 b 0", "OK")
		var all sync.WaitGroup
		for i := range transactions {
			commands := commandsOf("multi;incr a;incr b;exec")
			if i == oversized {
				commands[1] = []string{"set", "{a}large", strings.Repeat("x", 5<<20)}
			}
			all.Go(func() {
				if got := fmt.Sprint(c.pipeline(0, commands)); strings.Contains(got, "(error)") {
					t.Errorf("transaction %d: %s", i, got)
				}
			})
			time.Sleep(time.Microsecond) // fake time, to keep the order
		}
		all.Wait()
		c.wantWords(t, 1, "mget a b", itoa(transactions-1), itoa(transactions))
	})
}
