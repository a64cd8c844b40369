package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/rebalance"
)

// A removal puts slots that a second loss has closed in one group with slots that were reopened after the first.
func TestAcceptLossAfterASecondLoss(t *testing.T) {
	withSerialKeys(t, 4, func(t *testing.T, c *clients) {
		s := &script{t: t, c: c}
		refused := func() (n int) {
			for i := range 100 {
				if strings.Contains(c.do(3, []string{"GET", itoa(i)})[0], "CLUSTERDOWN") {
					n++
				}
			}
			return n
		}
		acceptLoss := func() {
			if refused() == 0 {
				t.Fatal("no slot is closed")
			}
			if err := c.Nodes[3].AcceptLoss(); err != nil {
				t.Fatal(err)
			}
			if n := refused(); n > 0 {
				t.Fatalf("%d keys are still refused", n)
			}
		}
		for _, i := range []int{0, 1} {
			c.Crash(i)
			c.Empty(i)
		}
		c.Start(0)
		c.Start(1)
		time.Sleep(10 * time.Second) // fake time, until both are rebuilt
		acceptLoss()

		c.Crash(1)
		c.Crash(2)
		c.Empty(1)
		c.Start(1)
		s.change(3, rebalance.Change{Kind: rebalance.Remove, Node: string(c.Nodes[2].ID)})
		s.rest()
		time.Sleep(10 * time.Second) // fake time, until it is rebuilt
		acceptLoss()
	})
}
