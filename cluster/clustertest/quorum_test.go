package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// TestQuorumArithmetic tries every R and W with three replicas. A read sees the last acknowledged write whenever R+W >
// 3, also with any one replica down if both quorums allow that.
func TestQuorumArithmetic(t *testing.T) {
	for r := 1; r <= 3; r++ {
		for w := 1; w <= 3; w++ {
			t.Run(fmt.Sprintf("R=%d W=%d", r, w), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					config := DefaultConfig()
					config.Nodes = 3
					config.Settings.Quorum = ring.Quorum{R: uint8(r), W: uint8(w)}
					c := newClients(t, config)
					defer c.Close()
					list := c.preferred("k")
					if got := c.do(list[1], []string{"SET", "k", "first"}); got[0] != "OK" {
						t.Fatalf("all up: %s", got)
					}
					c.Crash(list[2])
					c.Await("noticed", func() bool {
						return !c.Nodes[list[0]].Status().Nodes[c.position(list[0], list[2])].Alive &&
							!c.Nodes[list[1]].Status().Nodes[c.position(list[1], list[2])].Alive
					})
					got := c.do(list[0], []string{"SET", "k", "second"})[0]
					if down := strings.HasPrefix(got, "(error) CLUSTERDOWN"); down != (w == 3) || !down && got != "OK" {
						t.Fatalf("one of three down: SET answers %q", got)
					}
					read := c.do(list[1], []string{"GET", "k"})[0]
					want := "second"
					if w == 3 {
						want = "first" // refused before anything was done
					}
					if r == 3 {
						if !strings.HasPrefix(read, "(error) CLUSTERDOWN") {
							t.Fatalf("one of three down: GET answers %q", read)
						}
						return
					}
					if r+w > 3 || w == 3 || read != "first" {
						if read != want {
							t.Fatalf("GET answers %q, want %q", read, want)
						}
					}
				})
			})
		}
	}
}

// During a rolling change of the quorums, a command gets those of its client's node, whoever coordinates it.
func TestTheQuorumOfTheClientsNodeApplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Quorums = 3, map[int]ring.Quorum{1: {R: 3, W: 3}}
		c := newClients(t, config)
		defer c.Close()
		key := c.keyOn(0, 1, 2)
		c.Crash(2)
		time.Sleep(time.Minute) // of fake time
		for _, line := range []string{"SET {k} v", "SCARD {k}set", "SADD {k}set x"} {
			args := strings.Fields(strings.Replace(line, "k", key, 1))
			if got := c.do(1, args)[0]; !strings.HasPrefix(got, "(error) CLUSTERDOWN") {
				t.Errorf("%s needs three replicas, but the reply is %q", line, got)
			}
			if got := c.do(0, args)[0]; strings.HasPrefix(got, "(error)") {
				t.Errorf("%s needs two replicas, but the reply is %q", line, got)
			}
		}
	})
}

// position returns the index of node j in the status of node i.
func (c *clients) position(i, j int) int {
	for at, n := range c.Nodes[i].Status().Nodes {
		if n.ID == string(c.Nodes[j].ID) {
			return at
		}
	}
	return -1
}
