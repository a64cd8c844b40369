package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// bothWays runs a test with ordered writes, and with the leaderless ones that they fall back to.
func bothWays(t *testing.T, test func(*testing.T, Config)) {
	for i, name := range []string{"ordered", "leaderless"} {
		config := DefaultConfig()
		config.Settings.Unordered = i == 1
		t.Run(name, func(t *testing.T) { test(t, config) })
	}
}

// onOrderedCluster runs a test on a cluster with the default settings, in which messages take a millisecond.
func onOrderedCluster(t *testing.T, nodes int, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = nodes
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(time.Millisecond)
		test(t, c)
	})
}

func commandsOf(line string) (commands [][]string) {
	for command := range strings.SplitSeq(line, ";") {
		commands = append(commands, strings.Fields(command))
	}
	return commands
}

func (c *clients) wantWords(t *testing.T, node int, line string, want ...string) {
	t.Helper()
	if got := c.pipeline(node, commandsOf(line)); !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", line, got, want)
	}
}

// Two primaries that reach only the third both have a quorum. They must not both give out a number.
func TestCounterRepeatsNoNumberAcrossACut(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		primaries := c.preferred("n")
		c.part(primaries[0], primaries[1])
		var given sync.Map
		var running sync.WaitGroup
		for client := range 6 {
			running.Go(func() {
				for range 50 {
					reply := c.do(client%3, []string{"INCR", "n"})[0]
					if _, twice := given.Swap(reply, true); twice || !strings.HasPrefix(reply, "(integer)") {
						t.Errorf("client %d gets %s; another has had that: %t", client, reply, twice)
					}
				}
			})
		}
		running.Wait()
		c.wantWords(t, primaries[2], "GET n", "300")
	})
}

// A leader must not take the origin of a transaction for failed because it hears from it only through the third node.
func TestTransactionsCommitAcrossACut(t *testing.T) {
	const script = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end"
	for _, keys := range []string{"1 n", "3 n a b"} {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			primaries := c.preferred("n")
			c.slowLinks(8 * time.Millisecond)
			c.part(primaries[0], primaries[1])
			var running sync.WaitGroup
			for node := range 3 {
				running.Go(func() {
					for range 30 {
						reply := c.do(node, append([]string{"EVAL", script}, strings.Fields(keys)...))[0]
						if reply != "(nil)" {
							t.Errorf("keys %s at node %d: %s", keys, node, reply)
						}
					}
				})
			}
			running.Wait()
			c.wantWords(t, primaries[2], "GET n", "90")
		})
	}
}

// Leaderless and ordered writes of a key take turns, so they leave no siblings, and neither side starves.
func TestLeaderlessAndOrderedWritesTakeTurns(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		var running sync.WaitGroup
		for client, line := range slices.Repeat([]string{
			"SET a @", "GETSET a @", "MSET a @ b @", "MULTI;GETSET a @;GETSET b @;EXEC",
		}, 2) {
			running.Go(func() {
				for i := range 30 {
					commands := commandsOf(strings.ReplaceAll(line, "@", fmt.Sprint(client*100+i)))
					began := time.Now() // of fake time
					got := fmt.Sprint(c.pipeline(client%3, commands))
					if took := time.Since(began); strings.Contains(got, "error") || took > 400*time.Millisecond {
						t.Errorf("%s: %s after %s", line, got, took)
					}
					if siblings := c.do(client%3, []string{"SIBLINGS", []string{"a", "b"}[i%2]}); len(siblings) > 4 {
						t.Errorf("after %s: %q", line, siblings)
					}
				}
			})
		}
		running.Wait()
	})
}

func TestOrderedWritesKeepTheirQuorums(t *testing.T) {
	onOrderedCluster(t, 5, func(t *testing.T, c *clients) {
		nodes := c.preferred("n")
		first := nodes[0]
		c.Net.SetDelay(c.Nodes[first].Host, c.Nodes[nodes[2]].Host, 15*time.Millisecond)
		c.wantWords(t, first, "INCR n; QUORUM W 3 STRICT -- INCR n", "(integer) 1", "(integer) 2")
		if !c.equal("n") {
			t.Error("after a write with W=3, the primaries differ")
		}
		c.Crash(nodes[2])
		time.Sleep(5 * time.Second) // of fake time
		c.wantWords(t, first, "INCR n", "(integer) 3")
		reply := c.do(first, strings.Fields("QUORUM W 3 STRICT -- INCR n"))[0]
		if !strings.Contains(reply, "CLUSTERDOWN") {
			t.Errorf("with W=3 and two primaries: %s", reply)
		}
		time.Sleep(time.Second) // of fake time
		c.Crash(nodes[1])
		time.Sleep(5 * time.Second) // of fake time
		before := c.Nodes[first].Stats().Ordered.Unordered
		c.wantWords(t, first, "INCR n", "(integer) 4") // it reads the hint of the previous write
		if after := c.Nodes[first].Stats().Ordered.Unordered; before != 0 || after != 1 {
			t.Errorf("%d commands have fallen back with a majority, and %d in all", before, after)
		}
	})
}

func TestOrderedTransactionOutlivesItsNode(t *testing.T) {
	outcomes := map[string]bool{}
	for dies := time.Millisecond; dies < 22*time.Millisecond; dies += 3 * time.Millisecond {
		onOrderedCluster(t, 7, func(t *testing.T, c *clients) {
			one, two, _, _ := keysOfOthers(c.Cluster, 0)
			c.pipeline(1, [][]string{{"incr", one}, {"incr", two}})
			go c.pipeline(0, [][]string{{"multi"}, {"incr", one}, {"incr", two}, {"exec"}})
			time.Sleep(dies) // of fake time
			c.Crash(0)
			time.Sleep(time.Second) // of fake time
			outcomes[fmt.Sprint(c.pipeline(1, [][]string{{"get", one}, {"get", two}}))] = true
		})
	}
	if !maps.Equal(outcomes, map[string]bool{"[1 1]": true, "[2 2]": true}) {
		t.Errorf("the keys have ended as %v", outcomes)
	}
}

func TestLongStringsAreNotSentWholeForAVote(t *testing.T) {
	onOrderedCluster(t, 5, func(t *testing.T, c *clients) {
		c.wantWords(t, 0, "SETBIT b 8000000 1", "(integer) 0")
		time.Sleep(time.Second) // of fake time
		before := c.Net.Sent()
		for node := range c.Nodes {
			c.wantWords(t, node, "SETBIT b 7 1; MULTI; SETBIT b 7 0; EXEC; GETBIT b 7",
				"(integer) 0", "OK", "QUEUED", "(integer) 1", "(integer) 0")
		}
		if sent := c.Net.Sent() - before; sent > 100_000 {
			t.Errorf("%d bytes were sent", sent)
		}
	})
}

// The commands of a pipeline share one edit of a key. A token must cover that too.
func TestTokenCoversWriteOfItsPipeline(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		token := c.pipeline(0, [][]string{{"SETNX", "k", "old"}, {"SIBLINGS", "k"}})[1]
		c.wantWords(t, 1, "RESOLVE k "+token+" new", "(integer) 1")
	})
}

// Every wait between the two kinds of writes ends after half a timeout, so a deadlock shows as a slow command.
func TestOrderedAndLeaderlessTransactionsDoNotDeadlock(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.slowLinks(100 * time.Microsecond)
		var running sync.WaitGroup
		lines := []string{
			"SET @ 1; SET @ 2", "INCR @; INCR @", "MSET @ 1 @ 2 @ 3", "DEL @ @", "GET @; GET @; MGET @ @ @",
		}
		for client, pattern := range slices.Repeat(lines, 4) {
			running.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(client), 0))
				for end := time.Now().Add(time.Second); time.Now().Before(end); {
					line, began := pattern, time.Now() // of fake time
					for strings.Contains(line, "@") {
						line = strings.Replace(line, "@", fmt.Sprint("k", rng.IntN(10)), 1)
					}
					got := fmt.Sprint(c.pipeline(client%3, commandsOf(line)))
					if took := time.Since(began); strings.Contains(got, "error") || took >= time.Second {
						t.Errorf("%s: %s after %s", line, got, took)
					}
				}
			})
		}
		running.Wait()
	})
}
