package redis

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// A blocking command that finds something runs in place. Its reply, events and statistics are those of the usual way.
// On real time, the statistics would depend on whether a repeated attempt precedes a timeout of 1 ms.
func TestBlockingCommandsInPlace(t *testing.T) { synctest.Test(t, compareBlockingCommands) }

func compareBlockingCommands(t *testing.T) {
	setup := []string{
		"rpush l a b c", "rpush one a", "expire one 100", "zadd z 1 a 2.5 b", "set text 1",
		"xadd x 1-1 f v", "xadd x 2-1 f w", "xadd y 1-1 f v", "xgroup create x g 0", "xgroup create x done $",
		"rpush large " + strings.Repeat("v", 5000),
	}
	for lines, inPlace := range map[string]bool{
		"blpop l 0; brpop absent l one 0; llen l":       true,
		"incr n; brpop one one 1.5; exists one":         true,
		"blmpop 0 2 absent l right count 2":             true,
		"blmove l m left right 0; brpoplpush l l 0":     true,
		"bzpopmin z 0; bzmpop 0 1 z max count 5":        true,
		"xread count 1 block 0 streams x 0":             true,
		"xread streams x 2-1; xread streams absent 0":   true,
		"xreadgroup group g c block 0 streams x >":      true,
		"xreadgroup group g c noack streams x >":        true,
		"xreadgroup group done c streams x >":           true,
		"xreadgroup group g c block 0 streams x 0":      true,
		"incr n; blpop absent 0.001; incr n":            false,
		"blpop text l 0":                                false,
		"blmove l text left left 0; llen l":             false,
		"blpop large 0":                                 false,
		"blpop l -1; blpop absent 0.001":                false,
		"xread block 1 streams x 2-1":                   false,
		"xread streams x +":                             false,
		"xread block 0 streams x y 0 0":                 false,
		"xreadgroup group done new block 1 streams x >": false,
		"xreadgroup group absent c streams x >":         false,
		"rpush serial a; blpop absent serial 0":         false,
	} {
		for _, proto := range []string{"2", "3"} {
			var results [2]string
			for i := range results {
				n := standaloneOn(t, disktest.New(), inRecords)
				n.cluster.tasksOnly = i == 0
				s := n.session()
				n.run(s, append(setup, "hello "+proto)...)
				n.cluster.takeTasks()
				n.settings.Events, _ = pubsub.ParseEventClass("KEA")
				results[i] = n.run(s, strings.Split(lines, "; ")...)
				results[i] += fmt.Sprint(n.cluster.events(), n.Stats.Hits.Load(), n.Stats.Misses.Load(),
					n.Stats.Processed.Load(), n.Stats.ErrorReplies(), n.cluster.store.Stats().Changes)
				if others := len(n.cluster.takeTasks()) + n.cluster.txns; i == 1 && inPlace != (others == 0) {
					t.Errorf("%s: %d tasks and transactions", lines, others)
				}
			}
			if results[0] != results[1] {
				t.Errorf("%s, RESP%s: usually %.200q, in place %.200q", lines, proto, results[0], results[1])
			}
		}
	}
}

// The store does not yet watch the key of a client whose first attempt is in flight. That client still has priority.
func TestPopInPlaceDoesNotPassAnArrivingClient(t *testing.T) {
	waiters(t, func(t *testing.T, n *node, dial func() *client) {
		n.cluster.store.SetStandalone(true)
		first, second, release := dial(), dial(), make(chan struct{})
		n.cluster.fail = func(*cluster.Command) error {
			<-release
			return nil
		}
		first.wait("blpop k 1")
		second.do("rpush k 1")
		second.wait("blpop k 1")
		close(release)
		first.expect("[k 1]")
		second.expect("<nil>")
	})
}

// The attempt of a blocked consumer runs on its own goroutine. One that arrives meanwhile must not take its entry.
func TestArrivingConsumerDoesNotPassABlockedOne(t *testing.T) {
	waiters(t, func(t *testing.T, n *node, dial func() *client) {
		n.cluster.store.SetStandalone(true)
		first, second, release := dial(), dial(), make(chan struct{})
		second.do("xgroup create x g $ mkstream")
		first.wait("xreadgroup group g first block 1000 streams x >")
		n.cluster.fail = func(c *cluster.Command) error {
			if len(c.Args) > 3 && string(c.Args[3]) == "first" {
				<-release
			}
			return nil
		}
		second.do("xadd x 1-1 f v")
		second.wait("xreadgroup group g second block 1000 streams x >")
		close(release)
		first.expect("[[x [[1-1 [f v]]]]]")
		second.expect("<nil>")
	})
}
