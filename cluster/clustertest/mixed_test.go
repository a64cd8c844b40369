package clustertest

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/object"
)

// An ordinary key has one order, whether a command on it is serial or not. The reply of each line ends with a number.
func TestSerialAndOrderedWritesShareAnOrder(t *testing.T) {
	const guardedIncr = "EVAL redis.call('get',KEYS[1])return(redis.call('incr',KEYS[2])) 2 "
	for _, line := range []string{
		"QUORUM SERIAL -- INCR n",
		guardedIncr + "lock n",
		guardedIncr + "lock{n} n",
		"MULTI;SET lock 1;INCR n;EXEC",
		"MULTI;SET lock{n} 1;INCR n;EXEC",
	} {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys = 3, []string{"lock*"}
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				nodes := c.preferred("n")
				numbers := c.countFrom(t, nodes[0], line, nodes[1], "INCR n")
				// Each of the two now prefers another leader, and both have a majority.
				c.Net.Partition(memnet.Reset, []string{c.Nodes[nodes[0]].Host}, []string{c.Nodes[nodes[1]].Host})
				numbers = append(numbers, c.countFrom(t, nodes[0], line, nodes[1], "INCR n")...)
				numbers = append(numbers, c.countFrom(t, nodes[1], line, nodes[0], "INCR n")...)
				slices.Sort(numbers)
				if len(slices.Compact(slices.Clone(numbers))) != len(numbers) {
					t.Errorf("a number was returned twice: %v", numbers)
				}
			})
		})
	}
}

// countFrom sends two nodes a line each, repeatedly and at the same time, and returns the numbers in the replies.
func (c *clients) countFrom(t *testing.T, a int, lineA string, b int, lineB string) []int {
	t.Helper()
	const rounds = 30
	var numbers [2][]int
	count := func(into *[]int, node int, line string) {
		for range rounds {
			words := strings.Fields(strings.Join(c.pipeline(node, commandsOf(line)), " "))
			if n, err := strconv.Atoi(words[len(words)-1]); err == nil {
				*into = append(*into, n)
			}
		}
		if len(*into) < rounds-2 {
			t.Errorf("%s at node %d: only %d of %d have succeeded", line, node, len(*into), rounds)
		}
	}
	var both sync.WaitGroup
	both.Go(func() { count(&numbers[0], a, lineA) })
	both.Go(func() { count(&numbers[1], b, lineB) })
	both.Wait()
	return slices.Concat(numbers[:]...)
}

// Ordered writes that are under way when their key comes under a pattern share one order with the serial ones.
func TestNewPatternKeepsTheOrder(t *testing.T) {
	for _, line := range []string{
		"INCR n",
		"EVAL return(redis.call('incr',KEYS[1])) 1 n",
		"MULTI;INCR a;INCR n;EXEC",
		"MULTI;INCR b;INCR n;EXEC",
	} {
		t.Run(line, func(t *testing.T) {
			onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
				var numbers []int
				for round := range 24 {
					var changing sync.WaitGroup
					changing.Go(func() {
						time.Sleep(time.Duration(20+round) * time.Millisecond) // of fake time, to meet every phase
						patterns := []string{"n"}[round%2:]
						if err := c.Nodes[0].SetSerialKeys(patterns); err != nil {
							t.Error(err)
						}
					})
					numbers = append(numbers, c.countFrom(t, round/2%3, line, (round/2+1)%3, "INCR n")...)
					changing.Wait()
				}
				slices.Sort(numbers)
				if distinct := len(slices.Compact(slices.Clone(numbers))); distinct != len(numbers) {
					t.Errorf("%d numbers were returned twice", len(numbers)-distinct)
				}
			})
		})
	}
}

// All expired fields of a serial hash may exceed the limit of a write, so the sweeper must remove them in parts.
func TestSweeperRemovesFieldsOfSerialKeyInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.SerialKeys = 3, []string{"h"}
		c := newClients(t, config)
		defer c.Close()
		const fields = 5000
		args := []string{"HSETEX", "h", "EX", "1", "FIELDS", strconv.Itoa(fields)}
		for i := range fields {
			args = append(args, strconv.Itoa(i), "v")
		}
		c.do(0, []string{"HSET", "h", "stays", "1"})
		c.do(0, args)
		store, sizes := c.Nodes[c.preferred("h")[0]].Store, map[int]bool{}
		c.Await("the fields are removed", func() bool {
			o, err := store.Peek(object.Key{Name: "h"})
			if err != nil {
				t.Fatal(err)
			}
			sizes[o.Size()] = true
			return o.Size() < fields
		})
		if len(sizes) < 3 {
			t.Errorf("one write has removed all fields: the sizes were %v", sizes)
		}
		c.wantWords(t, 0, "HLEN h", "(integer) 1")
	})
}

// One command removes 4,096 fields. Waiting for the next pass after each would let a busy hash grow without bound.
func TestSweeperKeepsRemovingFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		const fields = 13_000
		args := []string{"HSETEX", "h", "EX", "1", "FIELDS", strconv.Itoa(fields)}
		for i := range fields {
			args = append(args, strconv.Itoa(i), "v")
		}
		c.do(0, []string{"HSET", "h", "stays", "1"})
		c.do(0, args)
		time.Sleep(3 * time.Second) // of fake time: the deadline, the grace period and two passes
		if o, err := c.Nodes[0].Store.Peek(object.Key{Name: "h"}); err != nil || o.Count(object.Hash) != 1 {
			t.Errorf("the store has %d fields, %v", o.Count(object.Hash), err)
		}
	})
}
