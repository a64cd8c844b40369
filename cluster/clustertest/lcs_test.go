package clustertest

import (
	"strings"
	"testing"
)

// A large LCS restarts its transaction on another goroutine, which must not repeat the commands before it.
func TestLargeLCSRunsOnce(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		withCoordinators(t, nodes, func(t *testing.T, c *clients) {
			c.wantWords(t, 0, "mset a "+strings.Repeat("ab", 600)+" b "+strings.Repeat("bc", 600), "OK")
			c.wantWords(t, 0, "lcs a b len", "(integer) 600")
			c.wantWords(t, 0, "multi;incr n;lcs a b len;exec", "OK", "QUEUED", "QUEUED", "(integer) 1", "(integer) 600")
			c.wantWords(t, 0, "eval return(redis.call('incr','n')+redis.call('lcs','a','b','len')) 3 n a b;get n",
				"(integer) 602", "2")
		})
	}
}
