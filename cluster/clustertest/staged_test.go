package clustertest

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/rebalance"
)

// standbyAt starts a standby node at a host, and waits until the nodes 0 and 1 know it.
func (c *clients) standbyAt(host string) int {
	i := c.Reserve()
	c.Nodes[i].Host = host
	c.Standby(i)
	c.Start(i)
	c.Await("known", func() bool {
		_, first := c.Nodes[0].Ring().Index(c.Nodes[i].ID)
		_, second := c.Nodes[1].Ring().Index(c.Nodes[i].ID)
		return first && second
	})
	return i
}

func TestAStagedChangeKeepsItsNode(t *testing.T) {
	const host = "10.0.0.99"
	address := net.JoinHostPort(host, itoa(clientPort))
	for name, change := range map[string]func(*clients) rebalance.Change{
		"as its subject": func(*clients) rebalance.Change {
			return rebalance.Change{Kind: rebalance.Remove, Node: address, Force: true}
		},
		"as the replacement": func(c *clients) rebalance.Change {
			return rebalance.Change{Kind: rebalance.Replace, Node: string(c.Nodes[2].ID), By: address, Force: true}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
				first := c.standbyAt(host)
				if err := c.Nodes[0].RingStage(change(c)); err != nil {
					t.Fatal(err)
				}
				if plan, err := c.Nodes[0].RingPlan(); err != nil ||
					plan.Staged[0].Node != change(c).Node || plan.Staged[0].By != change(c).By {
					t.Errorf("the plan shows %+v, %v", plan.Staged, err)
				}
				c.Stop(first)
				(&script{c: c}).change(1, rebalance.Change{Kind: rebalance.Remove, Node: address})
				time.Sleep(5 * time.Second) // fake time, until gossip has given up the address
				c.standbyAt(host)
				if err := c.Nodes[0].RingCommit(); !errors.Is(err, rebalance.ErrUnknownNode) {
					t.Errorf("with another node at the address, the commit ends with %v", err)
				}
			})
		})
	}
}
