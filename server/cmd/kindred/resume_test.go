package main

import (
	"syscall"
	"testing"
)

// The other nodes disconnect a paused one. What its own clients have sent meanwhile must succeed when it resumes.
func TestCommandsSentToAPausedNodeSucceed(t *testing.T) {
	t.Parallel()
	nodes := startNodes(t, 4)
	paused := nodes[0]
	paused.client().want("OK", "MSET", "a", "1", "b", "2")
	replies := map[string]string{
		"GET a": "1", "SET c 3": "OK", "MGET a b": "[1 2]", "MSET d 4 e 5": "OK", "INCR n": "1", "KEYS a*": "[a]",
	}
	clients := map[string]*client{}
	for line := range replies {
		clients[line] = paused.client()
		clients[line].want("PONG", "PING")
	}

	paused.signal(syscall.SIGSTOP)
	for _, n := range nodes[1:] {
		await(t, "it is disconnected", func() bool { return n.logged("connection of a peer ended") })
	}
	for line, c := range clients {
		c.send(line + "\r\n")
	}
	paused.signal(syscall.SIGCONT)
	for line, c := range clients {
		if got := c.next(); got != replies[line] {
			t.Errorf("%s: %s", line, got)
		}
	}
}
