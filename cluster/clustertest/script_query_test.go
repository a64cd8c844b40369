package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// CLUSTERDOWN means that nothing took effect, so a script must not pass on that error of a query after it has written.
func TestAScriptWhoseQueryFailsChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 5
		c := newClients(t, config)
		defer c.Close()
		nodes := c.preferred("k")
		for _, node := range nodes[2:] {
			c.Crash(node)
		}
		time.Sleep(10 * time.Second) // fake time, in which the others notice
		for _, call := range []string{"call", "pcall"} {
			script := "redis.call('incr','k') return redis." + call + "('dbsize')"
			got := c.do(nodes[0], []string{"eval", script, "1", "k"})
			if !strings.HasPrefix(got[0], "(error) CLUSTERDOWN") {
				t.Errorf("%s: %q", call, got)
			}
		}
		c.wantReply(t, nodes[0], "(integer) 1", "incr", "k")
	})
}
