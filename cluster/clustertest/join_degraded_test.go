package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// With one of three nodes down, some slots' future primaries have a quorum only with the joining node. Its link to one
// member is slow, which therefore hears of it from the other.
func TestJoinWhileANodeIsDownFailsNoWrite(t *testing.T) {
	for _, command := range []string{"SET k# 1", "INCR n#", "MSET a# 1 b# 1"} {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes = 3
			c := newClients(t, config)
			defer c.Close()
			joiner := c.Reserve()
			c.slowLinks(5 * time.Millisecond)
			c.Net.SetDelay(c.Nodes[joiner].Host, c.Nodes[1].Host, 40*time.Millisecond)
			c.Crash(2)
			time.Sleep(15 * time.Second) // fake time, until writes no longer read first
			var all sync.WaitGroup
			end := time.Now().Add(2 * time.Second)
			for i := range 24 {
				all.Go(func() {
					args := strings.Fields(strings.ReplaceAll(command, "#", fmt.Sprint(i)))
					for time.Now().Before(end) {
						if reply := c.do(i%2, args)[0]; strings.Contains(reply, "error") {
							t.Errorf("%s: %s", args, reply)
							return
						}
					}
				})
			}
			c.Start(joiner)
			all.Wait()
			if n := len(c.Nodes[1].Ring().Nodes()); n != 4 {
				t.Errorf("the ring has %d nodes", n)
			}
		})
	}
}
