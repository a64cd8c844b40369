package clustertest

import (
	"strings"
	"testing"
	"time"
)

// The clock of one node is wrong for a while. Sessions that the clients of another keep extending must stay.
func TestClockJumpExpiresNothing(t *testing.T) {
	const keys = 30
	for _, jump := range []time.Duration{time.Hour, -time.Hour} {
		withTrio(t, func(c trio) {
			wantAll := func(line, want string) {
				c.t.Helper()
				if got, _ := c.repeat(c.nodes[1], keys, "<"+line+";>"); strings.Count(got, want) != keys {
					c.t.Errorf("after a jump of %s, %s: %s", jump, line, got)
				}
			}
			wantAll("set s# session ex 60", "OK")
			for _, offset := range []time.Duration{jump, jump, 0, 0} {
				c.SetClock(c.nodes[0], offset)
				wantAll("getex s# ex 60", "session")
				wantAll("set other# v", "OK")
				time.Sleep(15 * time.Second) // fake time
			}
		})
	}
}

func TestJumpOfAllClocksCounts(t *testing.T) {
	withTrio(t, func(c trio) {
		c.want(0, "set k v ex 60", "OK")
		for _, node := range c.nodes {
			c.SetClock(node, time.Hour)
			time.Sleep(3 * time.Second) // fake time
		}
		c.AwaitConnected()
		for place := range c.nodes {
			c.want(place, "get k;set other v", "(nil) OK")
		}
	})
}
