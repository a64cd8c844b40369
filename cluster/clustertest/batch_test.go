package clustertest

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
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
