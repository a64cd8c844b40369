package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The leader fails at each step of a write with W=3. The next one may find it committed, and must then complete it.
func TestRetryMeetsAHigherW(t *testing.T) {
	for name, write := range map[string]struct{ line, reply string }{
		"command":     {"incr n", "#"},
		"leaderless":  {"set n x", "OK"},
		"large hash":  {"hincrby {n}h f 1", "#"},
		"transaction": {"multi;incr n;incr a;incr b;exec", "OK QUEUED QUEUED QUEUED # # #"},
	} {
		for _, nodes := range []int{3, 5} {
			t.Run(fmt.Sprint(name, " on ", nodes, " nodes"), func(t *testing.T) {
				onOrderedCluster(t, nodes, func(t *testing.T, c *clients) {
					c.failLeaderAtEachStep(t, write.line, write.reply)
				})
			})
		}
	}
}

// failLeaderAtEachStep pauses the leader of n: briefly, or beyond the timeout if a fallback can replace it.
func (c *clients) failLeaderAtEachStep(t *testing.T, line, reply string) {
	const steps = 16
	order, pause := c.preferred("n"), 300*time.Millisecond
	leader, origin := order[0], order[len(order)-1]
	if len(order) > 3 {
		pause = 2 * c.config.Settings.Timeout
	}
	c.repeat(origin, 600, "quorum w 3;hset {n}h< field# 1>")
	for step := range steps {
		c.repeat(origin, 0, "incr {n}warm;incr {a}warm;incr {b}warm") // the first primaries lead again
		time.AfterFunc(time.Duration(2*step+1)*time.Millisecond/2, func() { c.Stall(leader, pause) })
		got, _ := c.repeat(origin, 0, "quorum w 3;"+line)
		if want := "OK " + strings.ReplaceAll(reply, "#", "(integer) "+itoa(step+1)); got != want {
			t.Errorf("step %d: %s, want %s", step, got, want)
		}
		for _, key := range []string{"n", "a", "b", "{n}h"} {
			if len(order) == 3 && !c.equal(key) {
				t.Errorf("step %d: the primaries of %s differ", step, key)
			}
		}
		time.Sleep(3*pause + time.Second) // fake time, until it has its slots back
		c.AwaitConnected()
	}
}
