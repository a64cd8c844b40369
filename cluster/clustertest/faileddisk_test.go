package clustertest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine"
)

// TestClientsOfOthersDoNotMeetAFailedStore fills the disk of a node that keeps responding briefly, as one does just
// before it stops. The commands that its store was writing are in doubt. Other nodes take all of them over, and each
// takes effect once.
func TestClientsOfOthersDoNotMeetAFailedStore(t *testing.T) {
	bothWays(t, clientsOfOthersDoNotMeetAFailedStore)
}

func clientsOfOthersDoNotMeetAFailedStore(t *testing.T, defaults Config) {
	for _, row := range []struct {
		nodes         int
		command, want string
	}{
		{3, "INCR", "(integer) 1"}, {3, "SET", "OK"}, {5, "INCR", "(integer) 1"}, {5, "SET", "OK"},
	} {
		t.Run(fmt.Sprint(row.command, row.nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := defaults
				config.Nodes = row.nodes
				config.Sync = engine.SyncAlways // so that the failing write is one that a client waits for
				c := newClients(t, config)
				defer c.Close()
				defer c.Crash(1) // a failed store cannot shut down cleanly
				// Some of each kind on keys that the node coordinates.
				pipeline := func(name string) (commands [][]string) {
					for i := 0; len(commands) < 20; i++ {
						if key := fmt.Sprint(name, i); c.preferred(key)[0] == 1 {
							commands = append(commands,
								map[string][]string{"INCR": {"INCR", key}, "SET": {"SET", key, "v"}}[row.command])
						}
					}
					return commands
				}
				c.FailDisk(1, &DiskFault{Err: syscall.ENOSPC})
				for i, reply := range c.pipeline(0, pipeline("a")) {
					if !strings.HasPrefix(reply, row.want) {
						t.Errorf("command %d, which the store was writing: %s", i, reply)
					}
				}
				if !c.Nodes[1].Failed() {
					t.Fatal("the store has not failed")
				}
				for i, reply := range c.pipeline(0, pipeline("b")) {
					if reply != "OK" && reply != "(integer) 1" {
						t.Errorf("command %d, which came later: %s", i, reply)
					}
				}
			})
		})
	}
}
