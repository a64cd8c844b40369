package clustertest

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// A transaction on ordinary keys stays ordered, whatever its neighbors in a pipeline are.
func TestBatchesKeepEachTransactionOrdered(t *testing.T) {
	const script, exec = "EVAL return(redis.call('incr','n')) 1 n", "MULTI;INCR n;SET m 1;EXEC"
	for _, pipeline := range []string{
		"EVAL return(redis.call('set','s1',1)) 1 s1;" + script,
		"EVAL return(redis.call('set','s1',1)) 0;" + script,
		exec + ";MSET s1 1 s2 1",
		"MSET a 1 b 1;" + exec + ";MSET a 1 b 1",
	} {
		t.Run(pipeline, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys = 3, []string{"s*"}
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				time.Sleep(15 * time.Second) // fake time, until the slots have leaders
				const rounds = 30
				var all sync.WaitGroup
				var numbers [3][]int
				for node, line := range []string{pipeline, "INCR n", "INCR n"} {
					all.Go(func() {
						for range rounds {
							replies := strings.Join(c.pipeline(node, commandsOf(line)), " ")
							_, rest, _ := strings.Cut(replies, "(integer) ")
							number, _, _ := strings.Cut(rest, " ")
							n, _ := strconv.Atoi(number)
							numbers[node] = append(numbers[node], n)
						}
					})
				}
				all.Wait()
				for i, n := range slices.Sorted(slices.Values(slices.Concat(numbers[:]...))) {
					if n != i+1 {
						t.Fatalf("INCR has not returned each number once: %v", numbers)
					}
				}
			})
		})
	}
}

// A plain command shares no failure with its neighbors, and stays ordered if they cannot.
func TestMixedBatchesComeApart(t *testing.T) {
	for quorum, failures := range map[string]int{"strict": 16, "sloppy": 0} {
		withCoordinators(t, 5, func(t *testing.T, c *clients) {
			up, down := c.keyOn(0, 1, 2, 3, 4), c.keyOn(2, 3, 4, 0, 1)
			c.Stop(3)
			c.Stop(4)
			time.Sleep(15 * time.Second)     // fake time, to notice it
			c.repeat(0, 0, "set "+down+" 1") // its hint counts for reads
			got, _ := c.repeat(0, 16, "quorum "+quorum+";<msetnx "+up+" 1 "+down+" 1;incr {"+up+"}#;>")
			if strings.Count(got, "(integer) 1") != 16 || strings.Count(got, "CLUSTERDOWN") != failures {
				t.Errorf("%s: %s", quorum, got)
			}
			c.repeat(0, 0, "incr "+up)
			ordered, _ := c.Nodes[0].Store.Peek(object.Key{Name: up})
			mixed, _ := c.Nodes[0].Store.Peek(object.Key{Name: "{" + up + "}1"})
			if mixed.Context[0].Actor.Node != ordered.Context[0].Actor.Node {
				t.Errorf("%s: INCR was written by %v, and an ordered one by %v", quorum, mixed.Context, ordered.Context)
			}
		})
	}
}

// While links are cut, a client's numbers only grow, and no two clients get the same.
func TestMixedBatchesAmongCuts(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		const pipeline = "<eval return(redis.call('incr','n')) 1 a#;incr n;multi;set b# 1;incr n;exec;>"
		integer := regexp.MustCompile(`\(integer\) (\d+)`)
		var numbers [3][]int
		var stop atomic.Bool
		var all sync.WaitGroup
		for node := range numbers {
			all.Go(func() {
				for !stop.Load() {
					replies, _ := c.repeat(node, 10, pipeline)
					for _, match := range integer.FindAllStringSubmatch(replies, -1) {
						n, _ := strconv.Atoi(match[1])
						numbers[node] = append(numbers[node], n)
					}
					time.Sleep(20 * time.Millisecond) // fake time
				}
			})
		}
		rng := rand.New(rand.NewPCG(testkit.Seed, 0))
		for range testkit.Rounds(12, 300) {
			var hosts []string
			for _, i := range rng.Perm(3) {
				hosts = append(hosts, c.Nodes[i].Host)
			}
			c.Net.Partition(memnet.Reset, hosts[:1], hosts[1+rng.IntN(2):])
			time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond) // fake time
			c.Net.HealAll()
			c.slowLinks(roundTrip / 2)
			time.Sleep(time.Duration(rng.IntN(600)) * time.Millisecond) // fake time
		}
		stop.Store(true)
		all.Wait()
		sorted := slices.Sorted(slices.Values(slices.Concat(numbers[:]...)))
		unsorted := slices.ContainsFunc(numbers[:], func(own []int) bool { return !slices.IsSorted(own) })
		if n := len(sorted); n < 1000 || unsorted || len(slices.Compact(sorted)) != n {
			t.Errorf("seed %d: %v", testkit.Seed, numbers)
		}
	})
}

func TestStreamIDsDoNotDependOnBatches(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		for node, add := range []string{"xadd s 1-* f v", "multi;xadd s 1-* f v;exec", "xadd s 1-* f v"} {
			if got, _ := c.repeat(node, 20, "<del a# b#;"+add+";>"); !strings.HasSuffix(got, " 1-"+itoa(20*node+19)) {
				t.Errorf("%s at node %d: %s", add, node, got)
			}
		}
	})
}
