package clustertest

import (
	"slices"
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
		c.loseStores(0, 1)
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

// The register of the last store has changes that cannot be decided before the loss is accepted.
func TestTheKeyspaceCanBeReadBesideClosedSlots(t *testing.T) {
	withSerialKeys(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.wantWords(t, nodes[0], "SET k 1", "OK")
		c.wantWords(t, nodes[0], "SET k 2", "OK")
		c.loseStores(nodes[0], nodes[1])
		for _, node := range nodes {
			if got := c.do(node, []string{"GET", "k"})[0]; !strings.Contains(got, "ACCEPT-LOSS") {
				t.Fatalf("the slot is not closed: %s", got)
			}
			c.wantWords(t, node, "DBSIZE", "(integer) 1")
			c.wantWords(t, node, "KEYS *", "k")
			if !c.Nodes[node].CatchUp() {
				t.Error("the node would make a backup fail")
			}
		}
		if err := c.Nodes[0].AcceptLoss(); err != nil {
			t.Fatal(err)
		}
		c.wantAtEach(t, "2", "GET", "k")
	})
}

// loseStores restarts nodes with empty stores, and waits until they are rebuilt.
func (c *clients) loseStores(nodes ...int) {
	for _, i := range nodes {
		c.Crash(i)
		c.Empty(i)
	}
	for _, i := range nodes {
		c.Start(i)
	}
	time.Sleep(10 * time.Second) // fake time, until all are rebuilt
}

// closedKeys reads 300 keys at a node, and returns those whose slots are closed.
func (c *clients) closedKeys(node int) (closed []string) {
	for i := range 300 {
		if strings.Contains(c.do(node, []string{"GET", itoa(i)})[0], "ACCEPT-LOSS") {
			closed = append(closed, itoa(i))
		}
	}
	return closed
}

// Ring changes put the slots that a second loss has closed in groups with slots that were reopened after the first.
func TestRingChangesReopenNoSlot(t *testing.T) {
	withSerialKeys(t, 4, func(t *testing.T, c *clients) {
		s := &script{t: t, c: c}
		c.loseStores(0, 1)
		if err := c.Nodes[1].AcceptLoss(); err != nil {
			t.Fatal(err)
		}
		if closed := c.closedKeys(1); len(closed) > 0 {
			t.Fatalf("%d keys are still refused", len(closed))
		}
		c.loseStores(2, 3)
		lost := c.closedKeys(1)
		if len(lost) == 0 {
			t.Fatal("no slot is closed")
		}
		wantClosed := func(after string) {
			s.rest()
			closed := c.closedKeys(1)
			open := slices.DeleteFunc(slices.Clone(lost), func(key string) bool { return slices.Contains(closed, key) })
			if len(open) > 0 {
				t.Errorf("after %s, %d of %d lost keys are not refused: %v", after, len(open), len(lost), open)
			}
		}
		s.change(1, rebalance.Change{Kind: rebalance.Leave, Node: string(c.Nodes[0].ID)})
		s.left(0)
		wantClosed("a leave")
		for range 2 {
			i := c.Reserve()
			c.Start(i)
			c.Await("the join", func() bool { return !c.Nodes[i].Joining() })
			wantClosed("a join")
		}
		if err := c.Nodes[1].AcceptLoss(); err != nil {
			t.Fatal(err)
		}
		if closed := c.closedKeys(1); len(closed) > 0 {
			t.Errorf("%d keys are still refused", len(closed))
		}
	})
}
