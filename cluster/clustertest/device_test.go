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

	"github.com/kindredkv/kindred/engine"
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

	var reads pageReads
	for i := range c.Nodes {
		c.Stop(i)
		reads.start(c, i)
	}
	c.AwaitConnected()
	time.Sleep(5 * time.Second) // fake time
	for i, test := range cases {
		reads.mustOverlap(t, fmt.Sprintf("%d nodes, %.20s", config.Nodes, test.command), func() {
			if got := strings.Count(onKeys(i, test.command), test.want); got != keys {
				t.Errorf("%d nodes, %.20s: %d right replies", config.Nodes, test.command, got)
			}
		})
	}
}

func TestRecoveryAndBootstrapReadColdPagesConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.AssumeDevice, config.Sync = 1, true, engine.SyncAlways
		c := newClients(t, config)
		defer c.Close()
		push := func(lists int, want string) {
			for i := range lists {
				c.wantWords(t, 0, fmt.Sprint("rpush ", i, strings.Repeat(" "+strings.Repeat("v", 1000), 8)), want)
			}
		}
		push(100, "(integer) 8")
		c.Stop(0)
		c.Start(0)
		push(20, "(integer) 16")
		c.Crash(0)

		var reads pageReads
		reads.mustOverlap(t, "recovery", func() {
			reads.start(c, 0)
			synctest.Wait() // the first checkpoint reads the pages, while the node already serves
		})
		reads.mustOverlap(t, "bootstrap", func() {
			c.Add()
			time.Sleep(30 * time.Second) // fake time
		})
		push(20, "(integer) 24")
	})
}

// pageReads counts reads from tables by their callers. A disk that took time could stop the fake clock under a latch.
type pageReads struct{ together, alone atomic.Int64 }

func (r *pageReads) start(c *clients, node int) {
	disk := c.Nodes[node].disk
	disk.FS = disktest.Refusing(disk.FS, func(op disktest.Op) error {
		if !strings.HasSuffix(op.Path, ".sst") {
			return nil
		}
		if stack := debug.Stack(); bytes.Contains(stack, []byte(".Overlap")) {
			r.together.Add(1)
		} else if bytes.Contains(stack, []byte("/btree.")) {
			r.alone.Add(1)
		}
		return nil
	})
	c.Start(node)
}

func (r *pageReads) mustOverlap(t *testing.T, name string, work func()) {
	t.Helper()
	r.together.Store(0)
	r.alone.Store(0)
	work()
	if together, alone := r.together.Load(), r.alone.Load(); together <= 5*alone {
		t.Errorf("%s: %d reads together, %d alone", name, together, alone)
	}
}
