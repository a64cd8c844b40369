package main

import "testing"

func TestAnInMemoryNodeTakesItsConfiguredZoneAtARestart(t *testing.T) {
	t.Parallel()
	a := serve(t, "")
	b, c := serve(t, "", joining(a)...), serve(t, "", joining(a)...)
	awaitMembers(t, a, b, c)
	a.cli(0, "changes", "-w")
	c.stop()
	c = launch(t, c.port, "", append(c.cmd.Args[2:], "--zone", "new")...)
	await(t, "the ring has its zone", func() bool {
		for _, n := range cliJSON[statusJSON](a, 0, "status").Nodes {
			if n.Address == c.address(0) {
				return n.Zone == "new" && n.State == "member"
			}
		}
		return false
	})
}
