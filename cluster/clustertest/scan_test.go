package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
)

// A node that was down coordinates its slots as soon as it returns, although it missed writes. An iteration still
// returns each existing key once, and none that was deleted before it began.
func TestScanSeesWhatCoordinatorsMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		const kept, removed, added = 300, 300, 300
		write := func(node int, command, prefix string, count int) {
			t.Helper()
			for i := range count {
				args := []string{command, fmt.Sprint(prefix, i)}
				if command == "SET" {
					args = append(args, "v")
				}
				if got := c.do(node, args); got[0] != "OK" && got[0] != "(integer) 1" {
					t.Fatalf("%q answers %q", args, got)
				}
			}
		}
		write(0, "SET", "kept", kept)
		write(0, "SET", "removed", removed)
		c.Stop(2)
		c.Await("a cluster of two", func() bool { return c.do(0, []string{"SET", "kept0", "v"})[0] == "OK" })
		write(0, "DEL", "removed", removed)
		write(1, "SET", "added", added)
		c.Start(2)
		c.AwaitConnected()
		for i, n := range c.Nodes {
			seen := map[string]int{}
			for cursor, first := uint64(0), true; first || cursor != 0; first = false {
				r, err := n.Scan(t.Context(), keyspace.ScanRequest{Cursor: cursor, Count: 50})
				if err != nil {
					t.Fatal(err)
				}
				for _, name := range r.Keys {
					seen[name]++
				}
				cursor = r.Next
			}
			if len(seen) != kept+added {
				t.Errorf("node %d finds %d keys, want %d", i, len(seen), kept+added)
			}
			for name, times := range seen {
				if times != 1 || name[0] == 'r' {
					t.Errorf("node %d finds %s %d times", i, name, times)
				}
			}
		}
	})
}

// SCAN returns every key that exists throughout the iteration, while clients write and delete at every node, each call
// goes to a different node, and one node is down for a while.
func TestScanWhileOthersWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		const stays, comes = 100, 40
		for i := range stays {
			c.do(i%3, []string{"SET", fmt.Sprint("stays", i), "v"})
		}
		seen, there := map[string]bool{}, map[string]bool{}
		step := 0
		for cursor, first := uint64(0), true; first || cursor != 0; first = false {
			switch step++; step {
			case 5:
				c.Stop(2)
				c.Await("a cluster of two", func() bool { return c.do(0, []string{"SET", "stays0", "v"})[0] == "OK" })
			case 10:
				c.Start(2)
				c.AwaitConnected()
			}
			r, err := c.Nodes[step%2].Scan(t.Context(), keyspace.ScanRequest{Cursor: cursor, Count: 7})
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range r.Keys {
				seen[name] = true
				if name[0] == 'c' && !there[name] {
					t.Errorf("step %d gives %s, which is not there", step, name)
				}
			}
			cursor = r.Next
			for i := range 10 {
				name := fmt.Sprint("comes", (step*10+i*7)%comes)
				command := []string{"SET", name, "v"}
				if there[name] {
					command = []string{"DEL", name}
				}
				if got := c.do(i%2, command); got[0] != "OK" && got[0] != "(integer) 1" {
					t.Fatalf("%q answers %q", command, got)
				}
				there[name] = !there[name]
			}
		}
		for i := range stays {
			if name := fmt.Sprint("stays", i); !seen[name] {
				t.Errorf("%s was there all the time, and was not given", name)
			}
		}
		if step < 12 {
			t.Errorf("the iteration was over after %d steps", step)
		}
	})
}

// For slots without a reachable primary, fallbacks list the keys they hold if R=1. With a larger R the keys cannot be
// determined, and the client gets an error.
func TestKeysOfSlotsThatHaveOnlyFallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		const old, written, removed = 60, 200, 50
		for i := range old {
			c.do(0, []string{"SET", fmt.Sprint("old", i), "v"})
		}
		const last = 4
		for i := range last {
			c.Stop(i)
		}
		alone := []string{"QUORUM", "R", "1", "W", "1", "--"}
		ask := func(args ...string) []string { return c.do(last, append(slices.Clone(alone), args...)) }
		c.Await("alone", func() bool { return ask("SET", "new0", "v")[0] == "OK" })
		for i := range written {
			ask("SET", fmt.Sprint("new", i), "v")
		}
		for i := range removed {
			ask("DEL", fmt.Sprint("new", i))
		}
		want := map[string]bool{} // what the node's own copies and its hints hold
		for i := range old {
			if name := fmt.Sprint("old", i); ask("EXISTS", name)[0] == "(integer) 1" {
				want[name] = true
			}
		}
		if len(want) == 0 || len(want) == old {
			t.Fatalf("the last node is primary of %d of %d keys", len(want), old)
		}
		for i := removed; i < written; i++ {
			want[fmt.Sprint("new", i)] = true
		}
		same := func(how string, names []string) {
			t.Helper()
			seen := map[string]bool{}
			for _, name := range names {
				name = strings.TrimSpace(name) // lists in lists are indented
				if seen[name] || !want[name] {
					t.Fatalf("%s gives %s, which is not there or was given before", how, name)
				}
				seen[name] = true
			}
			if len(seen) != len(want) {
				t.Errorf("%s gives %d keys, want %d", how, len(seen), len(want))
			}
		}
		same("KEYS", ask("KEYS", "*"))
		var names []string
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			step := ask("SCAN", cursor, "COUNT", "7")
			cursor, names = step[0], append(names, step[1:]...)
		}
		same("SCAN", names)
		if got := ask("DBSIZE"); got[0] != fmt.Sprintf("(integer) %d", len(want)) {
			t.Errorf("DBSIZE is %s, want %d", got, len(want))
		}
		hinted := false // RANDOMKEY finds some of the keys that only hints have
		for range 50 {
			name := ask("RANDOMKEY")[0]
			if !want[name] {
				t.Fatalf("RANDOMKEY is %s", name)
			}
			hinted = hinted || c.holds(last, name) == "-"
		}
		if !hinted {
			t.Error("RANDOMKEY finds no key of a hint")
		}
		for _, args := range [][]string{{"SCAN", "0"}, {"KEYS", "*"}, {"DBSIZE"}, {"RANDOMKEY"}} {
			strict := append([]string{"QUORUM", "R", "1", "STRICT", "--"}, args...)
			for _, command := range [][]string{args, strict, {"FLUSHALL"}} {
				if got := c.do(last, command); !strings.HasPrefix(got[0], "(error) CLUSTERDOWN") {
					t.Errorf("%v answers %v", command, got)
				}
			}
		}
	})
}

// Deleted keys and keys of other databases do not cost a client extra SCAN calls.
func TestScanOfFewKeysIsOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		want := []string{"a", "b", "c"}
		for i := range 100 {
			name := fmt.Sprint("removed", i)
			c.do(0, []string{"SET", name, "v"})
			c.do(0, []string{"DEL", name})
		}
		for _, name := range want {
			c.do(0, []string{"SET", name, "v"})
		}
		r, err := c.Nodes[0].Scan(t.Context(), keyspace.ScanRequest{Count: 10})
		slices.Sort(r.Keys)
		if err != nil || r.Next != 0 || !slices.Equal(r.Keys, want) {
			t.Errorf("the first step has %q and cursor %d, %v; want %q and 0", r.Keys, r.Next, err, want)
		}
	})
}

// TestRandomKeyIsUniform checks that all keys are about equally likely, both in a few slots and in many.
func TestRandomKeyIsUniform(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		const keys, each = 100, 30
		for i := range keys {
			name := fmt.Sprint("k", i)
			if i%2 == 0 {
				name = "{few}" + name
			}
			c.do(0, []string{"SET", name, "v"})
		}
		drawn := map[string]int{}
		for i := range keys * each {
			drawn[c.do(i%len(c.Nodes), []string{"RANDOMKEY"})[0]]++
		}
		for key, n := range drawn {
			if n < each/5 || n > 3*each {
				t.Errorf("%s came %d times, %d are usual", key, n, each)
			}
		}
		if len(drawn) != keys {
			t.Errorf("%d keys came, of %d", len(drawn), keys)
		}
	})
}

// Many clients send INFO whenever they connect.
func TestInfoCountsAllDatabasesInOneRoundTrip(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.pipeline(0, commandsOf("SET a 1;SELECT 15;SET a 1;SET b 1 EX 100;SET c 1;SWAPDB 0 3"))
		began := time.Now() // fake time
		got := strings.Join(strings.Fields(c.do(1, []string{"INFO", "keyspace"})[0]), " ")
		want := "# Keyspace db3:keys=1,expires=0,avg_ttl=0,subexpiry=0 db15:keys=3,expires=1,avg_ttl=0,subexpiry=0"
		if got != want || time.Since(began) > 2*time.Millisecond {
			t.Errorf("after %s: %s", time.Since(began), got)
		}
	})
}

func TestSearchesSkipSlotsWithoutAResult(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.wantWords(t, 0, "MSET {q}:1 v"+numbered(5000, " key# v")+";SELECT 1;SET a v", "OK", "OK", "OK")
		c.wantWords(t, 1, "SCAN 0 MATCH {q}:*;SELECT 1;SCAN 0", "0", "  {q}:1", "OK", "0", "  a")
		c.wantWords(t, 2, "SELECT 1;FLUSHDB;EXISTS a", "OK", "OK", "(integer) 0")
		c.wantWords(t, 0, "SELECT 0;DBSIZE", "OK", "(integer) 5001")
	})
}
