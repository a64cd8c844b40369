package clustertest

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Two nodes join a standalone one whose clients pipeline commands, transactions and scripts. Each command must see
// exactly the earlier ones of its connection, and the new nodes must end up with every acknowledged write.
func TestPipelinesKeepTheirOrderWhileNodesJoin(t *testing.T) { testPipelinesWhileNodesJoin(t, 0) }

// Gossip announces the second node before it is connected, and the write quorum already needs it.
func TestWritesWaitForASlowJoiner(t *testing.T) { testPipelinesWhileNodesJoin(t, 10*time.Millisecond) }

func testPipelinesWhileNodesJoin(t *testing.T, delay time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 1
		c := newClients(t, config)
		defer c.Close()
		var wg sync.WaitGroup
		var stop atomic.Bool
		rounds := make([]int, 4)
		for i := range rounds {
			s, first := c.session(0), c.Nodes[0]
			wg.Go(func() {
				for ; !stop.Load(); rounds[i]++ {
					first.Store.Hold() // so that writes are nearly always in flight
					wg.Go(func() {
						time.Sleep(5 * time.Millisecond) // of fake time, while the store is held
						first.Store.Release()
					})
					batch, want := countingRound(i, rounds[i])
					if got := string(s.raw(batch)); got != want {
						t.Errorf("client %d, round %d: %q, want %q", i, rounds[i], got, want)
						return
					}
					time.Sleep(time.Duration(1+i) * time.Millisecond) // fake think time
				}
			})
		}
		time.Sleep(200 * time.Millisecond) // of fake time, in which the first node is alone
		for range 2 {
			i := c.Reserve()
			c.Net.SetDelay(c.Nodes[0].Host, c.Nodes[i].Host, delay)
			c.Start(i)
		}
		for _, n := range c.Nodes[1:] {
			c.Await("a member", func() bool { return !n.Joining() })
		}
		c.AwaitConnected()
		stop.Store(true)
		wg.Wait()
		c.Crash(0)
		for i, n := range rounds {
			batch, want := countingRound(i, n)
			if got := string(c.session(1 + i%2).raw(batch)); got != want {
				t.Errorf("client %d, without the first node: %q, want %q", i, got, want)
			}
		}
	})
}

// countingRound returns a client's nth pipeline and its replies, which depend on all earlier writes of that client.
func countingRound(client, n int) (batch [][][]byte, replies string) {
	const commands = "incr n#|rpush l# a|multi|incr n#|rpush l# b|exec|" +
		"eval return(redis.call('incr',KEYS[1])) 1 n#|llen l#"
	for line := range strings.SplitSeq(strings.ReplaceAll(commands, "#", itoa(client)), "|") {
		batch = append(batch, bytes.Fields([]byte(line)))
	}
	return batch, fmt.Sprintf(":%d\r\n:%d\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:%d\r\n:%d\r\n:%d\r\n:%d\r\n",
		3*n+1, 2*n+1, 3*n+2, 2*n+2, 3*n+3, 2*n+2)
}
