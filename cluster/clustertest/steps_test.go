package clustertest

import (
	"testing"
	"testing/synctest"
	"time"
)

// Helpers for scenarios that act between two messages of a command. Their links have delays, so fake time decides the
// order of events, and the goroutine schedule does not.

// hop is the one-way delay of such a link.
const hop = time.Millisecond

// onLeaderlessCluster runs a test on three nodes without ordered writes, which are a hop apart.
func onLeaderlessCluster(t *testing.T, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Settings.Unordered = 3, true
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(hop)
		time.Sleep(15 * time.Second) // fake time, until the nodes are past their startup
		test(t, c)
	})
}

// begin sends a pipeline, and returns when it can go no further without time passing. The channel gets its replies.
func (c *clients) begin(node int, line string) <-chan string {
	replies := make(chan string, 1)
	go func() { replies <- flat(c.pipeline(node, commandsOf(line))) }()
	synctest.Wait()
	return replies
}

// wantPending ends the test if a pipeline from begin has its replies.
func wantPending(t *testing.T, replies <-chan string) {
	t.Helper()
	synctest.Wait()
	if len(replies) > 0 {
		t.Fatalf("a command has ended too early for this scenario: %s", <-replies)
	}
}

// awaitStep is like Await, but returns before the messages that were sent when the condition became true have arrived.
func (c *Cluster) awaitStep(what string, holds func() bool) {
	c.t.Helper()
	deadline := time.Now().Add(c.config.Settings.Timeout)
	for synctest.Wait(); !holds(); synctest.Wait() {
		if time.Now().After(deadline) {
			c.t.Fatalf("after a request timeout: still not %s", what)
		}
		time.Sleep(hop / 4) // fake time, between polls
	}
}
