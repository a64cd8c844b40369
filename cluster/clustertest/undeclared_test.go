package clustertest

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// inEachMode runs a test where transactions on keys that begin with "q" are standalone, ordered, serial and leaderless.
func inEachMode(t *testing.T, test func(t *testing.T, c *clients)) {
	for name, mode := range map[string]struct {
		nodes     int
		serial    []string
		unordered bool
	}{
		"standalone": {nodes: 1}, "ordered": {nodes: 3}, "ordered on five": {nodes: 5},
		"serial": {nodes: 3, serial: []string{"q*"}}, "leaderless": {nodes: 3, unordered: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys, config.Settings.Unordered = mode.nodes, mode.serial, mode.unordered
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				test(t, c)
			})
		})
	}
}

// The scripts of a job queue take key names from a counter and a list, which the clients of all nodes keep changing.
// Each job is delivered once, and a script runs only a few times.
func TestScriptsFindTheirKeysUnderContention(t *testing.T) {
	const (
		add = `local id = redis.call('incr', KEYS[1]) redis.call('set', 'q:'..id, ARGV[1])
			redis.call('rpush', KEYS[2], id) return redis.status_reply('OK')`
		take          = `return redis.call('getdel', 'q:'..redis.call('lpop', KEYS[2]))`
		workers, jobs = 6, 16
	)
	eval := func(script, arg string) []string {
		return []string{"EVAL", script, "6", "q:id", "q:wait", "q:active", "q:meta", "q:events", "q:delayed", arg}
	}
	inEachMode(t, func(t *testing.T, c *clients) {
		var running sync.WaitGroup
		var taken sync.Map
		began := time.Now()
		for worker := range workers {
			running.Go(func() {
				node := worker % len(c.Nodes)
				for job := range jobs {
					name := fmt.Sprint("job ", worker*jobs+job)
					if got := c.do(node, eval(add, name)); got[0] != "OK" {
						t.Errorf("adding %s: %q", name, got)
					}
				}
				for range jobs {
					taken.Store(c.do(node, eval(take, ""))[0], true)
				}
			})
		}
		running.Wait()
		for job := range workers * jobs {
			if _, ok := taken.Load(fmt.Sprint("job ", job)); !ok {
				t.Errorf("job %d was not delivered", job)
			}
		}
		// On fake time, this counts messages in a row.
		if hops := time.Since(began) / time.Millisecond / (2 * workers * jobs); hops > 36 {
			t.Errorf("a script takes %d hops", hops)
		}
	})
}

func TestAScriptMayNameKeysByChanceOrByTheClock(t *testing.T) {
	inEachMode(t, func(t *testing.T, c *clients) {
		names := []string{"math.random(1e9)", "table.concat(redis.call('time'))", "redis.call('xadd','q','*','a','b')"}
		for _, name := range names {
			for _, declared := range []string{"0", "1"} {
				script := "local key = 'q:'.." + name + " redis.call('incr', key) return key"
				key := c.do(0, []string{"EVAL", script, declared, "q"})[0]
				if got := c.do(len(c.Nodes)-1, []string{"GETDEL", key}); got[0] != "1" {
					t.Errorf("%s with %s keys: %q has %q", name, declared, key, got)
				}
			}
		}
		if got := c.do(0, []string{"KEYS", "*"}); len(got) != 1 {
			t.Errorf("discarded runs have left keys: %q", got)
		}
	})
}
