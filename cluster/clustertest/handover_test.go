package clustertest

import (
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// In these tests, clients of nodes 1 and 2 compete for a key while its coordinator, node 0, dies or returns. Each tries
// to set it to the number of its node.

// The coordinator dies before it has answered two transactions. Both must request their locks again.
func TestLocksOfALostCoordinatorAreRequestedAgain(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		key := c.keyOn(0, 1, 2)
		one, two := c.claimInTransaction(1, key), c.claimInTransaction(2, key)
		time.Sleep(hop / 2) // the requests for the locks are in flight
		c.Crash(0)
		c.wantOneWinner(t, key, one, two)
	})
}

// The coordinator dies after it has granted a lock. The next one knows nothing of that, and must let the holder finish.
func TestNewCoordinatorWaitsForEarlierTransactions(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		key := c.keyOn(0, 1, 2)
		two := c.claimInTransaction(2, key)
		time.Sleep(2*hop + hop/2) // the locks are granted, and the transaction's read is in flight
		c.Crash(0)
		c.awaitStep("disconnected", func() bool { return !c.reaches(1, 0) })
		if winner := c.wantOneWinner(t, key, c.claim(1, key), two); winner != 2 {
			t.Error("the holder of the lock has lost")
		}
	})
}

// The coordinator returns, and only one node has reconnected. That node must route around it, as the other does.
func TestReturningCoordinatorWaitsForAllNodes(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		key := c.keyOn(0, 1, 2)
		c.Crash(0)
		time.Sleep(time.Second) // node 1 takes over
		c.Net.CutBoth(c.Nodes[0].Host, c.Nodes[2].Host, memnet.Reset)
		c.Start(0)
		c.awaitStep("reconnected", func() bool { return c.reaches(1, 0) && c.reaches(0, 1) })
		if c.reaches(2, 0) {
			t.Fatal("node 2 has reconnected too")
		}
		c.wantOneWinner(t, key, c.claim(1, key), c.claim(2, key))
	})
}

// claim begins a command that runs at the key's coordinator.
func (c *clients) claim(node int, key string) <-chan string {
	return c.begin(node, "SETNX "+key+" "+itoa(node))
}

// claimInTransaction adds a key of another slot, so the command runs at the client's node, with locks from node 0.
func (c *clients) claimInTransaction(node int, key string) <-chan string {
	return c.begin(node, "MSETNX "+key+" "+itoa(node)+" "+c.keyOn(0, 2, 1)+" v")
}

// wantOneWinner checks that two claims overlap and that exactly one succeeds. It returns the node of that one.
func (c *clients) wantOneWinner(t *testing.T, key string, one, two <-chan string) (winner int) {
	t.Helper()
	wantPending(t, one)
	wantPending(t, two)
	if c.holds(1, key) != "-" || c.holds(2, key) != "-" {
		t.Fatal("a claim has run too early for this scenario")
	}
	got := []string{<-one, <-two}
	winner = 1 + slices.Index(got, "(integer) 1")
	if winner == 0 || !slices.Contains(got, "(integer) 0") {
		t.Fatalf("the clients of nodes 1 and 2 get %q", got)
	}
	c.wantWords(t, winner, "GET "+key, itoa(winner))
	return winner
}
