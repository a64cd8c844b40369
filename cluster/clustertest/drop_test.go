package clustertest

import (
	"strings"
	"testing"
	"time"
)

// A former primary keeps its copies while a primary is down. They soon differ from those of the other primaries.
func TestCopiesThatCannotBeDroppedAreSentOnce(t *testing.T) {
	onOrderedCluster(t, 4, func(t *testing.T, c *clients) {
		const keys, size = 200, 10_000
		write := func(letter string) { c.repeat(1, keys, "<set k# "+strings.Repeat(letter, size)+";>") }
		stored := func() (n int64) {
			for _, node := range c.Nodes {
				n += node.Store.Keys(nil)
			}
			return n
		}
		write("a")
		c.Crash(0)
		c.Add()
		time.Sleep(time.Minute) // fake time, until the ring is at rest
		write("b")
		time.Sleep(time.Minute) // fake time, until the copies have been sent

		before := c.Net.Sent()
		time.Sleep(time.Minute) // fake time
		if sent := c.Net.Sent() - before; sent > keys*size {
			t.Errorf("an idle cluster has sent %d bytes in a minute", sent)
		}
		c.Start(0)
		c.Await("rid of the extra copies", func() bool { return stored() == 3*keys })
	})
}
