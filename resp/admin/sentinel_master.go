package admin

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Any node serves any key, so the master announced to Sentinel clients is only an address to connect to. It needs no
// election, and it is harmless if nodes briefly disagree. Each names the reachable member with the longest uptime: all
// agree on that, and a node that restarts does not draw the clients back. A slow node comes last.

// instance is a node as described to Sentinel clients.
type instance struct {
	*cluster.NodeStatus
	cluster.Presence
}

func instanceOf(h *command.Handler, n *cluster.NodeStatus) *instance {
	return &instance{n, h.Cluster.Presence(n.ID)}
}

// candidates returns the nodes that could be the master, in the order of preference.
func candidates(h *command.Handler, s *cluster.Status) (nodes []*instance) {
	for i := range s.Nodes {
		if n := instanceOf(h, &s.Nodes[i]); n.Alive && n.State == "member" && n.Port != 0 {
			nodes = append(nodes, n)
		}
	}
	started := func(n *instance) int64 { return cmp.Or(n.Started, math.MaxInt64) }
	slices.SortStableFunc(nodes, func(a, b *instance) int {
		return cmp.Or(flag(a.Slow)-flag(b.Slow), flag(a.Restarted)-flag(b.Restarted),
			cmp.Compare(started(a), started(b)))
	})
	return nodes
}

// sentinelMaster is the node that Sentinel clients are to use. up is false when this node is cut off from the quorum.
// Like a Sentinel in a minority it then names the likely master, since some clients ask no other; or itself if none is.
func sentinelMaster(h *command.Handler, s *cluster.Status) (master *instance, up bool) {
	if d := h.Diversion(); d != nil && !s.Serves {
		for i := range s.Nodes {
			if len(d.Nodes) > 0 && s.Nodes[i].ID == d.Nodes[0] {
				return instanceOf(h, &s.Nodes[i]), false
			}
		}
	}
	if nodes := candidates(h, s); len(nodes) > 0 && s.Serves {
		return nodes[0], true
	}
	return instanceOf(h, &s.Nodes[s.Self]), false
}

// sentinelAddress returns the address of a node that is announced to a Sentinel client.
func sentinelAddress(n *instance, client *frontend.Session) (host, port string) {
	number := n.Announced.Port
	if client.TLS {
		number = n.Announced.TLSPort
	}
	return cmp.Or(n.Announced.Host, n.Host), strconv.Itoa(cmp.Or(int(number), n.Port))
}
