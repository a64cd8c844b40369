package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/resp/frontend"
)

// wantScriptsCoverTheirPort checks that a node's scripts see the keys that its plain commands see. They declare no key,
// one that sends them to its slot's coordinator, or two that make them a transaction.
func (c *clients) wantScriptsCoverTheirPort(t *testing.T, node int, persona frontend.Persona) {
	t.Helper()
	s := c.session(node)
	defer s.handler.Closed(s.Session)
	s.Persona = persona
	words := func(args ...string) []string {
		return slices.Sorted(strings.FieldsSeq(flat(s.serve(t, batchOf([][]string{args})))))
	}
	const create, call = "redis.call('mset', 'n0', 1, 'n1', 1, 'n2', 1, 'n3', 1) ", "return redis.call(unpack(ARGV))"
	for _, line := range []string{"keys *", "scan 0 count 1000", "dbsize"} {
		args := strings.Fields(line)
		for _, keys := range []string{"0", "1 k0", "1 k1", "1 k2", "2 k0 k1"} {
			for _, script := range []string{call, create + call} {
				words("del", "n0", "n1", "n2", "n3")
				time.Sleep(100 * time.Millisecond) // fake time, until all replicas have that
				got := words(slices.Concat([]string{"eval", script}, strings.Fields(keys), args)...)
				time.Sleep(100 * time.Millisecond) // fake time, likewise
				if want := words(args...); !slices.Equal(got, want) {
					t.Errorf("node %d, persona %d, %s with keys %s: %v, want %v", node, persona, line, keys, got, want)
				}
			}
		}
	}
}

// RANDOMKEY covers all slots on both ports.
func (c *clients) wantScriptsDrawTheOnlyKey(t *testing.T, node int) {
	t.Helper()
	for _, persona := range []frontend.Persona{frontend.Single, frontend.Cluster} {
		s := c.session(node)
		s.Persona = persona
		got := s.serve(t, batchOf(commandsOf("randomkey;eval return(redis.call('randomkey')) 1 other")))
		if flat(got) != "k0 k0" {
			t.Errorf("node %d, persona %d: %q", node, persona, got)
		}
		s.handler.Closed(s.Session)
	}
}

func TestScriptsCoverTheSlotsOfTheirClientsPort(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for _, forwarded := range []bool{false, true} {
			t.Run(fmt.Sprint(nodes, " nodes, forwarded ", forwarded), func(t *testing.T) {
				onOrderedCluster(t, nodes, func(t *testing.T, c *clients) {
					atEach := func(check func(node int)) {
						for node, n := range c.Nodes {
							if forwarded {
								c.forwarding.Store(n)
							}
							check(node)
						}
						c.forwarding.Store(nil)
					}
					c.wantWords(t, 0, "set k0 1", "OK")
					atEach(func(node int) { c.wantScriptsDrawTheOnlyKey(t, node) })
					c.repeat(0, 30, "<set k# 1;>")
					atEach(func(node int) {
						c.wantScriptsCoverTheirPort(t, node, frontend.Single)
						c.wantScriptsCoverTheirPort(t, node, frontend.Cluster)
					})
				})
			})
		}
	}
}

// A node whose disk is full gives up all its slots, so clients that ask every node must get no key from it.
func TestScriptsOfANodeWithoutSlotsSeeNoKeys(t *testing.T) {
	withTrio(t, func(c trio) {
		c.repeat(0, 30, "<set k# 1;>")
		c.setFree(1<<20, 0)
		time.Sleep(untilSlow) // fake time
		c.wantSlow(c.t, c.nodes[0])
		s := c.session(c.nodes[0])
		defer s.handler.Closed(s.Session)
		s.Persona = frontend.Cluster
		for _, line := range []string{"keys *", "scan 0 count 1000", "dbsize"} {
			want, script := s.serve(c.t, batchOf(commandsOf(line))), "eval return(redis.call(unpack(ARGV))) 1 k0 "+line
			if got := s.serve(c.t, batchOf(commandsOf(script))); !slices.Equal(got, want) {
				c.t.Errorf("%s: %q, want %q", line, got, want)
			}
			got := s.serve(c.t, batchOf(commandsOf("multi;"+script+";exec")))
			if flat(got) != flat(append([]string{"OK", "QUEUED"}, want...)) {
				c.t.Errorf("%s in MULTI: %q, want %q", line, got, want)
			}
		}
	})
}
