package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// These tests cover work that must not act on an outdated key, although clients use R=1 and W=1.

func withWeakQuorums(t *testing.T, nodes, replicas int, test func(c trio)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Replicas, config.Settings.Quorum = nodes, replicas, ring.Quorum{R: 1, W: 1}
		c := newClients(t, config)
		defer c.Close()
		test(trio{c, t, c.preferred("k")})
	})
}

func TestReplaySeesTheWritesThatAPrimaryHasMissed(t *testing.T) {
	withWeakQuorums(t, 3, 3, func(c trio) {
		c.Stop(c.nodes[0])
		time.Sleep(15 * time.Second) // fake time
		c.replay(1, time.Minute, "set k v;rpush {k}q x")
		c.Start(c.nodes[0])
		c.AwaitConnected()
		time.Sleep(5 * time.Second) // fake time, until it coordinates
		if got := c.replay(1, time.Minute, "del k;lpop {k}q"); got != ":1\r\n$1\r\nx\r\n" {
			c.t.Errorf("the replies are %q", got)
		}
	})
}

func TestAFlushInATransactionNeedsThePrimaries(t *testing.T) {
	withWeakQuorums(t, 2, 1, func(c trio) {
		c.want(0, "set k v", "OK")
		line := "multi;flushdb;set " + c.keyOn(c.nodes[1], c.nodes[0]) + " 1;exec"
		c.Stop(c.nodes[0])
		time.Sleep(15 * time.Second) // fake time
		if got, _ := c.repeat(c.nodes[1], 0, line); !strings.Contains(got, "CLUSTERDOWN") {
			c.t.Errorf("%s: %s", line, got)
		}
	})
}

// A fallback has no key, so it would take the backup's value, which is then the newest.
func TestARestoreKeepsTheKeysOfANodeThatIsDown(t *testing.T) {
	withWeakQuorums(t, 2, 1, func(c trio) {
		c.want(0, "set k old", "OK")
		encoding := object.Append(nil, c.raw(c.nodes[0], "k"))
		record := backup.Record{Form: backup.Whole, Key: object.Key{Name: "k"}, Size: len(encoding), Object: encoding}
		c.want(0, "set k new", "OK")
		c.Stop(c.nodes[0])
		time.Sleep(15 * time.Second) // fake time
		got := flat(c.do(c.nodes[1], []string{"BACKUP", "WRITE", "KEEP", string(record.Append(nil))}))
		if !strings.Contains(got, "CLUSTERDOWN") {
			c.t.Errorf("written, kept and refused: %s", got)
		}
	})
}

// Two of three primaries overlap, however many replicas a larger cluster would have.
func TestReplayContinuesOnFewerNodesThanReplicas(t *testing.T) {
	withWeakQuorums(t, 3, 5, func(c trio) {
		c.Stop(c.nodes[2])
		time.Sleep(15 * time.Second) // fake time
		if got := c.replay(0, time.Minute, "incr k"); got != ":1\r\n" {
			c.t.Errorf("the reply is %q", got)
		}
	})
}

func TestExpiryWaitsQuietlyForItsQuorum(t *testing.T) {
	withWeakQuorums(t, 2, 2, func(c trio) {
		c.Stop(c.nodes[1])
		time.Sleep(15 * time.Second) // fake time
		c.want(0, "set k v px 100", "OK")
		time.Sleep(time.Minute) // fake time
		c.want(0, "get k", "(nil)")
		if refused := c.Nodes[c.nodes[0]].Stats().ClusterDown; refused > 0 {
			c.t.Errorf("%d commands were refused", refused)
		}
		c.Start(c.nodes[1])
		c.Await("removed", func() bool { return c.Nodes[c.nodes[0]].Store.LiveKeys() == 0 })
	})
}

// The first primary lacks k, and has an old value of {k}old. The slow script runs again from a recording.
func TestAFlushInATransactionSeesTheWritesThatAPrimaryHasMissed(t *testing.T) {
	const flush = "redis.call('flushdb') redis.call('set', 'other', 1) return 1"
	for name, commands := range map[string][][]string{
		"exec":              {{"multi"}, {"flushdb"}, {"set", "other", "1"}, {"exec"}},
		"script":            {{"eval", flush, "1", "other"}},
		"undeclared key":    {{"eval", flush, "0"}},
		"declared old key":  {{"eval", flush, "2", "other", "{k}old"}},
		"script with trial": {{"eval", "redis.call('get', 'other') string.rep('x', 2^26) " + flush, "1", "other"}},
	} {
		t.Run(name, func(t *testing.T) {
			withWeakQuorums(t, 3, 3, func(c trio) {
				c.want(0, "quorum w 3 -- set {k}old 1", "OK")
				c.Stop(c.nodes[0])
				time.Sleep(15 * time.Second) // fake time
				c.want(1, "set k v", "OK")
				c.want(1, "set {k}old 2", "OK")
				c.Start(c.nodes[0])
				c.AwaitConnected()
				time.Sleep(5 * time.Second) // fake time, until it coordinates
				c.pipeline(c.nodes[0], commands)
				for key, want := range map[string]string{"k": "(nil)", "{k}old": "(nil)", "other": "1"} {
					c.want(1, "quorum r 3 -- get "+key, want)
				}
			})
		})
	}
}

func TestTheLastNodeFlushesInATransaction(t *testing.T) {
	withWeakQuorums(t, 3, 3, func(c trio) {
		c.want(0, "set k v", "OK")
		c.Stop(c.nodes[1])
		c.Stop(c.nodes[2])
		time.Sleep(15 * time.Second) // fake time
		if got, _ := c.repeat(c.nodes[0], 0, "multi;flushdb;set other 1;exec"); !strings.Contains(got, "may return") {
			c.t.Errorf("EXEC does not say that the flush may be incomplete: %s", got)
		}
		c.want(0, "exists k", "(integer) 0")
		c.want(0, "get other", "1")
	})
}

func TestAFlushIsConfirmedByAMajority(t *testing.T) {
	withWeakQuorums(t, 3, 3, func(c trio) {
		for i, want := range []string{"OK", "(error) NOQUORUM"} {
			c.Stop(c.nodes[1+i])
			time.Sleep(15 * time.Second) // fake time
			c.want(0, "set k v", "OK")
			if got, _ := c.repeat(c.nodes[0], 0, "flushall"); !strings.HasPrefix(got, want) {
				c.t.Errorf("with %d nodes down: %s, want %s", 1+i, got, want)
			}
			c.want(0, "exists k", "(integer) 0")
		}
	})
}
