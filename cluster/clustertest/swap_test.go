package clustertest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// exchangeMany swaps databases concurrently at several nodes, each pair once, and returns the error of each pair.
func exchangeMany(c *clients, nodes []int, pairs int) []error {
	errs := make([]error, pairs)
	var all sync.WaitGroup
	for i := range pairs {
		all.Go(func() {
			time.Sleep(time.Duration(rand.IntN(4*pairs)) * time.Millisecond) // stagger the swaps
			errs[i] = c.Nodes[nodes[i%len(nodes)]].SwapDatabases(uint8(2*i), uint8(2*i+1))
		})
	}
	all.Wait()
	return errs
}

// checkExchanged checks that all nodes show every acknowledged swap and no refused one.
func checkExchanged(t *testing.T, c *clients, errs []error) (done int) {
	t.Helper()
	c.Await("of one mind", func() bool {
		for _, n := range c.Nodes[1:] {
			for db := range 256 {
				if n.Databases().Stored(uint8(db)) != c.Nodes[0].Databases().Stored(uint8(db)) {
					return false
				}
			}
		}
		return true
	})
	databases := c.Nodes[0].Databases()
	for i, err := range errs {
		one, other := uint8(2*i), uint8(2*i+1)
		exchanged := databases.Stored(one) == other
		if databases.Shown(databases.Stored(one)) != one || exchanged != (databases.Stored(other) == one) {
			t.Errorf("databases %d and %d are stored as %d and %d",
				one, other, databases.Stored(one), databases.Stored(other))
		}
		switch {
		case err == nil && !exchanged:
			t.Errorf("databases %d and %d were not exchanged, though that was acknowledged", one, other)
		case errors.Is(err, cluster.ErrClusterDown) && exchanged:
			t.Errorf("databases %d and %d were exchanged, though that was refused", one, other)
		case err == nil:
			done++
		}
	}
	return done
}

func TestConcurrentSwaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		errs := exchangeMany(c, []int{0, 1, 2}, 30)
		if done := checkExchanged(t, c, errs); done != len(errs) {
			t.Errorf("%d of %d exchanges were made: %v", done, len(errs), errs)
		}
	})
}

// Two nodes that cannot reach each other, but reach the third, both consider themselves the claimant.
func TestSwapsWithTwoClaimants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		byID := []int{0, 1, 2}
		slices.SortFunc(byID, func(i, j int) int { return cmp.Compare(c.Nodes[i].ID, c.Nodes[j].ID) })
		first, second := byID[0], byID[1]
		c.Net.Cut(c.Nodes[first].Host, c.Nodes[second].Host, memnet.Silent)
		c.Net.Cut(c.Nodes[second].Host, c.Nodes[first].Host, memnet.Silent)
		time.Sleep(5 * time.Second) // both notice the cut
		errs := exchangeMany(c, []int{first, second}, 100)
		c.Net.HealAll()
		c.AwaitConnected()
		if done := checkExchanged(t, c, errs); done < 10 {
			t.Errorf("%d exchanges were made: %v", done, errs)
		}
	})
}

// A transaction or script whose swap the cluster cannot make writes nothing, although the node accepts writes.
func TestImpossibleSwapRefusesTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 5
		c := newClients(t, config)
		defer c.Close()
		multi := spread("multi;set {t}a 1;flushdb;swapdb 0 1;select 1;set {t}b 1;select 0;exec", "", 0)
		script := [][]string{{"eval", "redis.call('swapdb', 0, 1) redis.call('set', '{t}b', 1)", "0"}}
		look := spread("select 1;exists {t}a {t}b;select 0;exists {t}a {t}b", "", 0)
		nodes := c.preferred("t")
		for _, i := range nodes[2:] {
			c.Crash(i)
		}
		time.Sleep(time.Minute) // the survivors declare the others dead
		if got := c.do(nodes[0], []string{"eval", "return redis.call('set', '{t}other', 1)", "0"}); got[0] != "OK" {
			t.Fatal(got)
		}
		for _, commands := range [][][]string{multi, script} {
			if got := fmt.Sprint(c.pipeline(nodes[0], commands)); !strings.Contains(got, "CLUSTERDOWN") {
				t.Errorf("%q: %s", commands, got)
			}
		}
		if got := fmt.Sprint(c.pipeline(nodes[0], look)); got != "[OK (integer) 0 OK (integer) 0]" {
			t.Errorf("after the refusals: %s", got)
		}
		for _, i := range nodes[2:] {
			c.Start(i)
		}
		c.AwaitConnected()
		time.Sleep(time.Minute) // the restarted nodes take their slots back
		replies := c.pipeline(nodes[0], multi)
		if got := fmt.Sprint(c.pipeline(nodes[1], look)); got != "[OK (integer) 1 OK (integer) 0]" {
			t.Errorf("with all nodes up: %s after %s", got, replies)
		}
	})
}

// A joining node reflects earlier database swaps from its first reply.
func TestJoiningNodeShowsSwaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		for _, args := range []string{"SET k before", "SWAPDB 0 1", "SET k after"} {
			if got := c.do(0, strings.Fields(args)); got[0] != "OK" {
				t.Fatalf("%s: %s", args, got)
			}
		}
		c.Add()
		c.Await("served", func() bool {
			got := c.do(3, []string{"GET", "k"})[0]
			if got != "after" && !strings.HasPrefix(got, "(error)") {
				t.Fatalf("GET answers %q", got)
			}
			return got == "after"
		})
	})
}

// A command on several slots that overlaps with a swap uses one of the two databases, with all its keys.
func TestSwapDuringACommandOnSeveralSlots(t *testing.T) {
	for line, outcomes := range map[string][]string{ // the reply, and then both databases
		"mget A B":     {"0 0 1 1 OK 0 0", "1 1 1 1 OK 0 0"},
		"mset A x B x": {"OK 1 1 OK x x", "OK x x OK 0 0"},
		"del A B":      {"(integer) 2 1 1 OK (nil) (nil)", "(integer) 2 (nil) (nil) OK 0 0"},
	} {
		t.Run(line, func(t *testing.T) {
			withCoordinators(t, 5, func(t *testing.T, c *clients) {
				named := c.spreadKeys()
				c.wantWords(t, 0, named("mset A 0 B 0;select 1;mset A 1 B 1"), "OK", "OK", "OK")
				c.slowLinks(time.Millisecond)
				c.Net.SetDelay(c.Nodes[4].Host, c.Nodes[1].Host, 100*time.Millisecond)
				var swap sync.WaitGroup
				swap.Go(func() { c.wantWords(t, 2, "swapdb 0 1", "OK") })
				got := c.pipeline(4, commandsOf(named(line)))
				swap.Wait()
				got = append(got, c.pipeline(4, commandsOf(named("mget A B;select 1;mget A B")))...)
				if !slices.Contains(outcomes, strings.Join(got, " ")) {
					t.Errorf("%s: %q, want one of %q", line, got, outcomes)
				}
			})
		})
	}
}

// A node with one link down still serves its clients, which must not go on in the other database.
func TestSwapReachesANodeBehindACut(t *testing.T) {
	for node := range 3 {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			other := (node + 1) % 3
			c.wantWords(t, node, "set k zero;select 1;set k one", "OK", "OK", "OK")
			c.BlockGossip(other, true)
			c.part(node, other)
			c.wantWords(t, node, "swapdb 0 1", "OK")
			c.wantWords(t, other, "select 1;get k;flushdb;select 0;get k", "OK", "zero", "OK", "OK", "one")
		})
	}
}
