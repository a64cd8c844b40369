package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func withSerialKeys(t *testing.T, nodes int, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.SerialKeys = nodes, []string{"*"}
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(roundTrip / 2)
		test(t, c)
	})
}

// When a serial write is acknowledged, only its leader's store has it.
func TestKeyspaceCommandsSeeTheWritesOfALostLeader(t *testing.T) {
	for name, lose := range map[string]func(*clients, int){
		"killed": func(c *clients, node int) { c.Crash(node) },
		"paused": func(c *clients, node int) { c.Stall(node, 10*time.Second) },
	} {
		for _, row := range []struct{ earlier, write, read, want string }{
			{"ping", "set k v", "scan 0", "0 k"},
			{"ping", "set k v", "keys k", "k"},
			{"ping", "set k v", "dbsize", "(integer) 1"},
			{"ping", "set k v", "randomkey", "k"},
			{"ping", "set k v", "flushall;exists k", "OK (integer) 0"},
			{"ping", "mset k v a v", "dbsize", "(integer) 2"},
			{"set b v;set a v", "set k v", "scan 0", "0 b k a"},
			{"mset k v a v", "del k", "keys *", "a"},
			{"lpush k v", "set k v", "scan 0 type string", "0 k"},
			{"select 1;<set o# v;>", "set k v", "scan 0", "0 k"},
		} {
			t.Run(name+" "+row.write+" "+row.read, func(t *testing.T) {
				withSerialKeys(t, 3, func(t *testing.T, c *clients) {
					nodes := c.preferred("k")
					c.repeat(nodes[2], 1100, row.earlier)
					time.Sleep(time.Second) // fake time
					c.repeat(nodes[2], 0, row.write)
					lose(c, nodes[0])
					time.Sleep(5 * roundTrip) // fake time, in which closed connections are noticed
					if got, rounds := c.repeat(nodes[2], 0, row.read); got != row.want {
						t.Errorf("%q after %d round trips, want %q", got, rounds, row.want)
					}
				})
			})
		}
	}
}

func TestFlushFailsIfItCannotWaitForTheWritesOfALostLeader(t *testing.T) {
	for _, delay := range []time.Duration{200, 300, 400, 600} {
		withSerialKeys(t, 3, func(t *testing.T, c *clients) {
			nodes := c.preferred("k")
			c.repeat(nodes[2], 0, "set k v")
			c.Crash(nodes[0])
			c.slowLinks(delay * time.Millisecond)
			flushed, _ := c.repeat(nodes[2], 0, "flushall")
			c.slowLinks(roundTrip / 2)
			time.Sleep(5 * time.Second) // fake time, for the next leader to finish
			if got, _ := c.repeat(nodes[2], 0, "exists k"); flushed == "OK" && got != "(integer) 0" {
				t.Errorf("with a delay of %d ms, EXISTS replies %s", delay, got)
			}
		})
	}
}

func TestSearchFailsIfItCannotWaitForTheWritesOfALostLeader(t *testing.T) {
	wanted := map[string]string{"scan 0": "0 k", "keys *": "k", "dbsize": "(integer) 1", "randomkey": "k"}
	for read, want := range wanted {
		for _, delay := range []time.Duration{200, 300, 400} {
			for _, place := range []int{1, 2} {
				withSerialKeys(t, 3, func(t *testing.T, c *clients) {
					nodes := c.preferred("k")
					c.repeat(nodes[2], 0, "set k v")
					c.Crash(nodes[0])
					c.slowLinks(delay * time.Millisecond)
					if got, _ := c.repeat(nodes[place], 0, read); got != want && !strings.Contains(got, "NOQUORUM") {
						t.Errorf("with a delay of %d ms, %s at %d replies %q", delay, read, place, got)
					}
				})
			}
		}
	}
}

func TestScanOfAnUnknownTypeFindsNothing(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		c.repeat(0, 0, "set k v")
		got, _ := c.repeat(0, 0, "scan 0 count 1000 match k type string;scan 0 count 1000 type ReJSON-RL")
		if got != "0 k 0" {
			t.Errorf("%q", got)
		}
	})
}

func TestKeyspaceCommandsWaitBrieflyForVotes(t *testing.T) {
	for read, limit := range map[string]int{"keys *": 4, "dbsize": 1, "scan 0 count 1": 1, "scan 0 match {b}*": 1} {
		withSerialKeys(t, 3, func(t *testing.T, c *clients) {
			c.repeat(0, 100, "<set o# v;>")
			time.Sleep(time.Second) // fake time
			c.repeat(0, 0, "set k v")
			if _, rounds := c.repeat(0, 0, read); rounds > limit {
				t.Errorf("%s takes %d round trips, want %d", read, rounds, limit)
			}
		})
	}
}

func TestKeyspaceCommandsDoNotWaitWithoutAMajority(t *testing.T) {
	withSerialKeys(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.repeat(nodes[2], 0, "set k v")
		c.Crash(nodes[0])
		c.Crash(nodes[1])
		time.Sleep(5 * roundTrip) // fake time
		if got, rounds := c.repeat(nodes[2], 0, "info keyspace"); rounds > 0 {
			t.Errorf("%q after %d round trips", got, rounds)
		}
	})
}
