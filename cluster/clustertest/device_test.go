package clustertest

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// After a restart, all pages are on disk only. No coordinator or replica may read those of a pipeline one at a time.
func TestPipelinesReadColdPagesConcurrently(t *testing.T) {
	bothWays(t, func(t *testing.T, config Config) {
		for _, config.Nodes = range []int{1, 3} {
			synctest.Test(t, func(t *testing.T) { checkColdReads(t, config) })
		}
	})
}

func checkColdReads(t *testing.T, config Config) {
	long := strings.Repeat("v", 2500)
	var pairs string
	for i := range 6 {
		pairs += fmt.Sprint(" ", i, " ", i, long)
	}
	cases := []struct{ fill, command, want string }{
		{"hset @" + pairs, "hincrby @ n 7", "7"},
		{"hset @" + pairs, "hgetall @", "5" + long},
		{"rpush @" + pairs, "rpush @ last", "13"},
		{"rpush @" + pairs, "lrange @ 5 5", "2" + long},
		{"rpush @" + pairs, "multi;rpop @;exec", "5" + long},
		{"zadd @" + pairs, "zpopmin @", "0" + long},
		{"set @" + long + " old ex 5000", "getdel @" + long, "old"},
	}
	const keys = 24
	config.AssumeDevice = true
	c := newClients(t, config)
	defer c.Close()
	onKeys := func(i int, line string) (replies string) {
		var all [][]string
		for key := range keys {
			all = append(all, commandsOf(strings.ReplaceAll(line, "@", fmt.Sprintf("{%d}%d", i, key)))...)
		}
		replies = strings.Join(c.pipeline(0, all), " ")
		time.Sleep(time.Second) // fake time, for the last replica
		return replies
	}
	for i := range cases {
		onKeys(i, cases[i].fill)
	}

	var together, alone atomic.Int64
	for i, n := range c.Nodes {
		c.Stop(i)
		n.disk.FS = disktest.Refusing(n.disk.FS, func(op disktest.Op) error {
			if !strings.HasSuffix(op.Path, ".sst") {
				return nil
			}
			if stack := debug.Stack(); bytes.Contains(stack, []byte(".Overlap")) {
				together.Add(1)
			} else if bytes.Contains(stack, []byte("/btree.")) {
				alone.Add(1)
			}
			return nil
		})
		c.Start(i)
	}
	c.AwaitConnected()
	time.Sleep(5 * time.Second) // fake time
	for i, test := range cases {
		together.Store(0)
		alone.Store(0)
		if got := strings.Count(onKeys(i, test.command), test.want); got != keys {
			t.Errorf("%d nodes, %.20s: %d right replies", config.Nodes, test.command, got)
		}
		if together, alone := together.Load(), alone.Load(); together <= 5*alone {
			t.Errorf("%d nodes, %.20s: %d reads together, %d alone", config.Nodes, test.command, together, alone)
		}
	}
}
