package clustertest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
)

// withLimit runs a test on three nodes that are 5 ms apart.
func withLimit(t *testing.T, maxInFlight int32, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.maxInFlight.Store(maxInFlight)
		c.slowLinks(5 * time.Millisecond)
		time.Sleep(15 * time.Second) // fake time, until latencies are known and writes no longer read first
		test(t, c)
	})
}

// crowd has n clients of node 0 send a pipeline, in which ';' separates commands and '#' is the client's number.
// The result waits for them, and counts those who got an error.
func (c *clients) crowd(n int, pipeline string) (failures func() int64) {
	var all sync.WaitGroup
	var failed atomic.Int64
	for i := range n {
		var commands [][]string
		for line := range strings.SplitSeq(strings.ReplaceAll(pipeline, "#", strconv.Itoa(i)), ";") {
			commands = append(commands, strings.Fields(line))
		}
		all.Go(func() {
			if strings.Contains(fmt.Sprint(c.pipeline(0, commands)), "(error)") {
				failed.Add(1)
			}
		})
	}
	synctest.Wait()
	return func() int64 {
		all.Wait()
		return failed.Load()
	}
}

// More transactions want one lock than can have it within a timeout.
func TestOverloadQueuesInsteadOfFailing(t *testing.T) {
	for limit, fails := range map[int32]bool{0: true, 128: false, 1024: false} {
		withLimit(t, limit, func(t *testing.T, c *clients) {
			if failed := c.crowd(400, "MSET hot 1 key# 1")(); (failed > 0) != fails {
				t.Errorf("with a limit of %d, %d commands fail", limit, failed)
			}
		})
	}
}

func TestSmallCommandsPassQueuedWork(t *testing.T) {
	for _, work := range []string{
		"MSET a# 1 b# 1", "MULTI;INCR a#;INCR b#;EXEC", "EVAL return(1) 1 a#", "MGET a# b#", "DBSIZE",
		strings.Repeat("SET a# 1;", 20) + "PING",
	} {
		withLimit(t, 8, func(t *testing.T, c *clients) {
			failures, other := c.crowd(100, work), c.session(0)
			other.do(t, "GET", "other")
			waiting := &other.handler.Stats.Throttled
			if n := waiting.Load(); n < 50 {
				t.Errorf("%s: after a GET only %d clients still wait", work, n)
			}
			if failed := failures(); failed > 0 || waiting.Load() != 0 {
				t.Errorf("%s: %d clients have failed, and %d wait", work, failed, waiting.Load())
			}
		})
	}
}

func TestPauseHoldsQueuedWrites(t *testing.T) {
	for _, work := range []string{
		"INCR n", "MULTI;INCR n;EXEC", "MULTI;INCR n;INCR b#;EXEC", "GET a#;EVAL redis.call('incr',KEYS[1]) 1 n",
	} {
		withLimit(t, 2, func(t *testing.T, c *clients) {
			failures, admin := c.crowd(100, work), c.session(0)
			admin.handler.Clients.Pause(frontend.PauseWrites, time.Minute)
			admin.handler.DrainWrites()
			before := admin.do(t, "GET", "n")[0]
			time.Sleep(30 * time.Second) // of fake time, in which no queued write may run
			if during := admin.do(t, "GET", "n")[0]; during != before || during == "100" {
				t.Errorf("%s: the counter is %s as the pause begins, and later %s", work, before, during)
			}
			if failed, after := failures(), admin.do(t, "GET", "n")[0]; failed > 0 || after != "100" {
				t.Errorf("%s: %d clients have failed, and the counter is %s", work, failed, after)
			}
		})
	}
}

func TestLongPipelineLeavesOnlyASilentNode(t *testing.T) {
	withLimit(t, 0, func(t *testing.T, c *clients) {
		var reads [][]string
		for i := range 100 {
			reads = append(reads, []string{"LRANGE", strconv.Itoa(i), "0", "-1"})
		}
		want := c.pipeline(0, reads)
		c.slowLinks(20 * time.Millisecond)
		c.pipeline(0, reads)
		if n := c.Nodes[0].Stats().Failovers; n > 0 {
			t.Errorf("%d reads are hedged although their coordinators answer", n)
		}
		c.Net.SetDelay(c.Nodes[1].Host, c.Nodes[0].Host, time.Minute)
		began := time.Now()
		if got := c.pipeline(0, reads); !slices.Equal(got, want) || time.Since(began) >= time.Second {
			t.Errorf("beside a silent node, after %s: %q", time.Since(began), got)
		}
	})
}
