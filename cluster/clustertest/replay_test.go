package clustertest

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
)

// replay runs commands as a node that follows a Redis does, with a lease that lasts for some time.
func (c trio) replay(place int, lease time.Duration, line string) string {
	client := c.sessionOf(c.Nodes[c.nodes[place]]).handler.NewInner("follow")
	client.Replay()
	end := time.Now().Add(lease)
	client.SetDeadline(func() time.Time { return end })
	var batch [][][]byte
	for command := range strings.SplitSeq(line, ";") {
		batch = append(batch, bytes.Fields([]byte(command)))
	}
	return string(client.Run(batch))
}

func TestReplayStartsNoWriteAfterItsLease(t *testing.T) {
	withTrio(t, func(c trio) {
		for _, write := range []string{"set k 1", "multi;incr k;exec", "multi;incr k;incr b;exec", "mset k 1 b 1"} {
			got := c.replay(0, -time.Second, write+";get k")
			if !strings.Contains(got, "-TRYAGAIN") || strings.HasSuffix(got, "QUEUED\r\n") {
				c.t.Errorf("%s: %q", write, got)
			}
		}
		c.want(1, "exists k b", "(integer) 0")
	})
}

// The first node is cut off just after it has run the write, so the second repeats that.
func TestReplayedWriteOfAFailedNodeDoesNotReturn(t *testing.T) {
	withTrio(t, func(c trio) {
		c.want(0, "incr k", "(integer) 1")
		hosts := []string{c.Nodes[c.nodes[0]].Host, c.Nodes[c.nodes[1]].Host, c.Nodes[c.nodes[2]].Host}
		c.afterRun.Store(new(func(*engine.Access) { c.Net.Partition(memnet.Reset, hosts[:1], hosts[1:]) }))
		c.replay(0, time.Minute, "incr k")
		c.afterRun.Store(nil)
		time.Sleep(5 * time.Second) // fake time
		c.replay(1, time.Minute, "incr k")
		c.Net.HealAll()
		c.AwaitConnected()
		c.wantEnd(0, "quorum r 3 -- get k", "2")
	})
}

// Transactions that wait for the same keys share a run, in which only the follower's may see expired keys.
func TestAClientBesideAReplaySeesNoExpiredKey(t *testing.T) {
	withTrio(t, func(c trio) {
		var clients sync.WaitGroup
		c.want(0, "set {k}gone v px 100", "OK")
		time.Sleep(200 * time.Millisecond) // fake time; it is removed a second after its deadline
		for i := range 20 {
			clients.Go(func() {
				time.Sleep(time.Duration(i)) // fake time, for a fixed order
				if i%2 == 0 {
					c.replay(0, time.Minute, "multi;incr k;incr b;exec")
					return
				}
				got, _ := c.repeat(c.nodes[0], 0, "quorum strict;multi;incr k;incr b;get {k}gone;exec")
				if !strings.HasSuffix(got, "(nil)") {
					c.t.Errorf("an expired key is read: %s", got)
				}
			})
		}
		clients.Wait()
	})
}
