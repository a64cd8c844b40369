package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	lua "github.com/kindredkv/kindred/resp/script"
)

// All times in this file are fake.

const lostNode, lossLasts = 2, 5 * time.Second

// nodeLosses are the ways in which node 0 loses lostNode.
var nodeLosses = map[string]func(*clients){
	"crash": func(c *clients) { c.Crash(lostNode) },
	"stop":  func(c *clients) { c.Stop(lostNode) },
	"pause": func(c *clients) { c.Stall(lostNode, lossLasts) },
	"cut":   func(c *clients) { c.Net.CutBoth(c.Nodes[0].Host, c.Nodes[lostNode].Host, memnet.Silent) },
}

// eachLoss runs a test for each way of losing a node, on three and on five nodes.
func eachLoss(t *testing.T, name string, test func(t *testing.T, c *clients, lose func())) {
	for how, lose := range nodeLosses {
		for _, nodes := range []int{3, 5} {
			t.Run(fmt.Sprint(name, "/", how, "/", nodes), func(t *testing.T) {
				onOrderedCluster(t, nodes, func(t *testing.T, c *clients) {
					test(t, c, func() { lose(c) })
					for c.Stalled(lostNode) {
						time.Sleep(time.Second) // of fake time, until the pause ends
					}
				})
			})
		}
	}
}

// numbered repeats a text n times, with # replaced by each number.
func numbered(n int, text string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.ReplaceAll(text, "#", itoa(i)))
	}
	return all.String()
}

// Each command runs alone, so that no other can have detected the loss for it.
func TestCommandsOnAllNodesBypassALostOne(t *testing.T) {
	mset := "MSET" + numbered(20, " key# v")
	for line, want := range map[string]struct {
		text  string
		times int
	}{
		"KEYS *": {"key", 20}, "SCAN 0 COUNT 100": {"key", 20}, "RANDOMKEY": {"key", 1}, "DBSIZE": {"(integer) 20", 1},
		"INFO keyspace": {"keys=20,", 1}, mset: {"OK", 1},
	} {
		args := strings.Fields(line)
		eachLoss(t, args[0], func(t *testing.T, c *clients, lose func()) {
			c.wantWords(t, 0, mset, "OK")
			var running sync.WaitGroup
			running.Go(func() {
				for range 12 {
					began := time.Now()
					got := fmt.Sprint(c.do(0, args))
					if strings.Count(got, want.text) != want.times || time.Since(began) > 250*time.Millisecond {
						t.Errorf("after %s: %s", time.Since(began), got)
					}
				}
			})
			time.Sleep(10500 * time.Microsecond) // of fake time, so that commands are in flight
			lose()
			running.Wait()
		})
	}
}

// Clients send these when they connect, or with their ordinary work.
func TestKeylessCommandsBypassALostNode(t *testing.T) {
	for line, want := range map[string]string{
		"PUBSUB NUMSUB news": "news", "CLIENT LIST": "", "CLIENT TRACKING ON": "OK",
		"SCRIPT LOAD return(1)": lua.SHA("return(1)"), "EVALSHA " + lua.SHA("") + " 0": "NOSCRIPT",
	} {
		eachLoss(t, line, func(t *testing.T, c *clients, lose func()) {
			c.shareScripts()
			lose()
			began := time.Now()
			got := fmt.Sprint(c.do(0, strings.Fields(line)))
			took := time.Since(began)
			if !strings.Contains(got, want) || strings.Contains(got, "ERR") || took > 250*time.Millisecond {
				t.Errorf("after %s: %s", took, got)
			}
		})
	}
}

func TestANodeFindsAScriptWhoseLoadHasSkippedIt(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.shareScripts()
		nodeLosses["cut"](c)
		sha := lua.SHA("return(1)")
		c.wantWords(t, 0, "SCRIPT LOAD return(1)", sha)
		c.wantWords(t, lostNode, "EVALSHA "+sha+" 0", "(integer) 1")
	})
}

func TestFunctionsRunWhileALoadWaitsForANode(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.shareScripts()
		nodeLosses["cut"](c)
		const library = "#!lua name=l\nredis.register_function('f', function() return 1 end)"
		loaded := make(chan []string, 1)
		go func() { loaded <- c.do(0, []string{"FUNCTION", "LOAD", library}) }()
		synctest.Wait()
		c.wantWords(t, 0, "FCALL f 0", "(integer) 1")
		if len(loaded) > 0 {
			t.Error("the load has ended first")
		}
		<-loaded
	})
}

// A node that is lost during a flush does not fail it, and deletes no key that is written afterwards.
func TestFlushOutlivesANode(t *testing.T) {
	const keys = 2000
	exists := "EXISTS" + numbered(keys, " key#")
	for _, quorum := range []string{"R 2", "SERIAL"} {
		fill := commandsOf("QUORUM " + quorum + numbered(keys, ";SET key# v"))
		eachLoss(t, quorum, func(t *testing.T, c *clients, lose func()) {
			c.pipeline(0, fill)
			var running sync.WaitGroup
			running.Go(func() { c.wantWords(t, 0, "FLUSHALL;"+exists, "OK", "(integer) 0") })
			time.Sleep(1500 * time.Microsecond) // of fake time, so that the flush has begun
			lose()
			running.Wait()
			c.pipeline(0, fill)
			time.Sleep(lossLasts) // of fake time, in which no late delete may take effect
			c.wantWords(t, 1, exists, fmt.Sprint("(integer) ", keys))
		})
	}
}

// By the time that such a page arrives, the flush may have succeeded without its node.
func TestLatePageOfAFlushDeletesNothing(t *testing.T) {
	for _, quorum := range []string{"R 2", "SERIAL"} {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			t.Log("QUORUM", quorum)
			const delay = 1050 * time.Millisecond // longer than the lease
			nodes := c.preferred("k")
			holder, flusher := nodes[0], nodes[2]
			c.wantWords(t, holder, "QUORUM "+quorum+";SET k v", "OK", "OK")
			c.Net.SetDelay(c.Nodes[flusher].Host, c.Nodes[holder].Host, delay)
			var running sync.WaitGroup
			running.Go(func() { c.wantWords(t, flusher, "FLUSHALL;EXISTS k", "OK", "(integer) 0") })
			time.Sleep(delay + 100*time.Millisecond) // of fake time, until the late page has arrived
			c.wantWords(t, holder, "GET k", "v")
			c.slowLinks(time.Millisecond)
			running.Wait()
		})
	}
}

// With one node down, a write has to wait for a coordinator that pauses.
func TestWritesOutlastAPauseWhileANodeIsDown(t *testing.T) {
	for point := range StallPoints {
		for i := range 4 {
			size, pause := []int{3, 5}[i/2], []time.Duration{150, 900}[i%2]*time.Millisecond
			t.Run(fmt.Sprint(point, "/", size, "/", pause), func(t *testing.T) {
				onOrderedCluster(t, size, func(t *testing.T, c *clients) {
					nodes := c.preferred("k")
					c.Crash(nodes[2])
					for passes := range 6 {
						time.Sleep(4 * time.Second) // of fake time, between pauses
						c.StallAt(nodes[0], point, passes%2, pause)
						began := time.Now()
						c.wantWords(t, nodes[1], "SET k "+itoa(passes)+";GET k", "OK", itoa(passes))
						if took := time.Since(began); took > pause+50*time.Millisecond {
							t.Errorf("the commands take %s", took)
						}
					}
					c.Unstall(nodes[0])
					time.Sleep(pause) // of fake time, until the last pause has ended
				})
			})
		}
	}
}
