package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Transactions through all nodes transfer amounts between accounts in any slots. A client that reads all accounts at
// once always finds the initial sum, zero.
func TestTransactionsKeepTheSum(t *testing.T) {
	for _, nodes := range []int{1, 3, 5} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes = nodes
				c := newClients(t, config)
				defer c.Close()
				const accounts, clients, rounds = 8, 6, 30
				var names []string
				for i := range accounts {
					names = append(names, fmt.Sprint("account", i))
				}
				sum := func(node int) (sum int) {
					got := c.pipeline(node, [][]string{{"multi"}, slices.Concat([]string{"mget"}, names), {"exec"}})
					for _, word := range got[len(got)-accounts:] {
						n, err := strconv.Atoi(strings.TrimSpace(word))
						if err != nil && strings.TrimSpace(word) != "(nil)" {
							t.Errorf("MGET replied %q", got)
						}
						sum += n
					}
					return sum
				}
				var group sync.WaitGroup
				var moved atomic.Int32
				for client := range clients {
					group.Go(func() {
						r := rand.New(rand.NewPCG(uint64(nodes), uint64(client)))
						for range rounds {
							node, from, to := r.IntN(nodes), r.IntN(accounts), r.IntN(accounts)
							if client == 0 {
								if got := sum(node); got != 0 {
									t.Errorf("through node %d the sum is %d", node, got)
								}
								continue
							}
							amount := fmt.Sprint(1 + r.IntN(9))
							got := c.pipeline(node, [][]string{
								{"multi"}, {"decrby", names[from], amount}, {"incrby", names[to], amount}, {"exec"},
							})
							if strings.HasPrefix(got[3], "(error)") {
								t.Errorf("through node %d: %q", node, got)
								continue
							}
							moved.Add(1)
						}
					})
				}
				group.Wait()
				for node := range nodes {
					if got := sum(node); got != 0 {
						t.Errorf("in the end the sum is %d through node %d", got, node)
					}
				}
				if moved.Load() != (clients-1)*rounds {
					t.Errorf("%d transactions of %d were done", moved.Load(), (clients-1)*rounds)
				}
			})
		})
	}
}

// A write at one node between WATCH and EXEC at another is detected, even if it restores the same value.
func TestWatchThroughAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.do(0, []string{"set", "k", "v"})
		for node := range 3 {
			s := c.session(node)
			s.do(t, "watch", "k", "other")
			s.do(t, "multi")
			s.do(t, "set", "done", "1")
			if got := s.do(t, "exec"); got[0] == "(nil)" {
				t.Errorf("node %d: nothing was changed, and EXEC replied %q", node, got)
			}
			s.do(t, "watch", "k", "other")
			c.do((node+1)%3, []string{"del", "k"})
			c.do((node+2)%3, []string{"set", "k", "v"})
			s.do(t, "multi")
			s.do(t, "set", "done", "2")
			if got := s.do(t, "exec"); got[0] != "(nil)" {
				t.Errorf("node %d: k was changed, and EXEC replied %q", node, got)
			}
		}
		if got := c.do(0, []string{"get", "done"}); got[0] != "1" {
			t.Errorf("done is %q", got)
		}
	})
}

// Cross-slot commands work under any quorum, even through nodes that are primaries of none of the keys.
func TestCrossSlotCommandsUnderAnyQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 5
		c := newClients(t, config)
		defer c.Close()
		for i, choice := range []string{
			"r 2 w 2 strict", "r 1 w 3", "r 1 w 3 strict", "r 3 w 1 strict", "r 2 w 2 sloppy",
		} {
			quorum := append([]string{"quorum"}, strings.Fields(choice)...)
			for node := range config.Nodes {
				value, copied := fmt.Sprint(i, "-", node), fmt.Sprint("copy", i, node)
				got := c.pipeline(node, [][]string{
					quorum, {"mset", "a", value, "b", value, "c", value, "d", value}, {"copy", "a", copied}, {"multi"},
					{"mget", "a", "b", "c", "d", copied}, {"exec"},
				})
				for _, reply := range got[len(got)-5:] {
					if strings.TrimSpace(reply) != value {
						t.Errorf("%s, through node %d: %q, want %s everywhere", choice, node, got, value)
						break
					}
				}
			}
		}
	})
}

// Many clients work on one queue whose keys span several slots. Each command takes effect once, atomically with the
// rest of its script or transaction. That also holds for transactions in a commit group with one that must restart.
func TestManyClientsOfOneQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		const clients, rounds = 24, 5
		both := []string{"eval", "return redis.call('incr', KEYS[1])..' '..redis.call('incr', KEYS[2])",
			"2", "added", "taken"}
		undeclared := []string{
			"eval", "return redis.call('incr', 'added')..' '..redis.call('incr', 'taken')", "1", "added",
		}
		var mu sync.Mutex
		seen := map[string]int{}
		var group sync.WaitGroup
		for client := range clients {
			group.Go(func() {
				for range rounds {
					var got []string
					switch client % 4 {
					case 0:
						got = c.pipeline(client%2, [][]string{both, both, undeclared})
					case 1:
						got = c.pipeline(client%2,
							[][]string{{"multi"}, {"incr", "added"}, {"incr", "taken"}, {"exec"}})
						got = []string{strings.ReplaceAll(strings.Join(got[len(got)-2:], " "), "(integer) ", "")}
					case 2:
						got = c.pipeline(client%2, [][]string{undeclared})
					default:
						got = c.pipeline(client%2, [][]string{both})
					}
					mu.Lock()
					for _, pair := range got {
						seen[pair]++
					}
					mu.Unlock()
				}
			})
		}
		group.Wait()
		const all = clients / 4 * rounds * (3 + 1 + 1 + 1)
		for i := 1; i <= all; i++ {
			if n := seen[fmt.Sprint(i, " ", i)]; n != 1 {
				t.Errorf("%d clients were told of %d", n, i)
			}
		}
		if len(seen) != all {
			t.Errorf("%d replies, want %d: %v", len(seen), all, seen)
		}
	})
}
