package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/connection"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Any node serves any key, so the master that Sentinel clients are told is only an address to connect to. It needs no
// election, and nodes that name different ones for a moment do no harm. Each names the reachable member that has run
// for longest: all agree on that, and a node that restarts does not draw the clients back.

// instance is a node as Sentinel clients are told of it.
type instance struct {
	*cluster.NodeStatus
	cluster.Presence
}

func instanceOf(h *command.Handler, n *cluster.NodeStatus) *instance {
	return &instance{n, h.Cluster.Presence(n.ID)}
}

// sentinelMaster is the node that Sentinel clients are to use. up is false when this node is cut off from the quorum.
// Clients then have to ask another.
func sentinelMaster(h *command.Handler, s *cluster.Status) (master *instance, up bool) {
	started := func(n *instance) int64 { return cmp.Or(n.Started, math.MaxInt64) }
	for i := range s.Nodes {
		n := instanceOf(h, &s.Nodes[i])
		if n.Alive && n.State == "member" && n.Port != 0 && (master == nil || started(n) < started(master)) {
			master = n
		}
	}
	if master == nil {
		return instanceOf(h, &s.Nodes[s.Self]), false
	}
	return master, s.Serves
}

// sentinelAddress is where a Sentinel client is told to reach a node.
func sentinelAddress(n *instance, client *frontend.Session) (host, port string) {
	number := n.Announced.Port
	if client.TLS {
		number = n.Announced.TLSPort
	}
	return cmp.Or(n.Announced.Host, n.Host), strconv.Itoa(cmp.Or(int(number), n.Port))
}

// PublishSwitches sends +switch-master to this node's subscribers whenever it names another master, until ctx ends.
// news returns a channel that is closed when the cluster has changed.
func PublishSwitches(ctx context.Context, h *command.Handler, news func() <-chan struct{}) {
	var last *instance
	for {
		changed := news()
		status := h.Cluster.Status()
		if master, up := sentinelMaster(h, &status); up {
			if last != nil {
				publishSwitch(h, last, master)
			}
			last = master
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func publishSwitch(h *command.Handler, from, to *instance) {
	for _, name := range h.Settings().MasterNames {
		// An application's PSUBSCRIBE * does not expect such messages where nobody uses the node as a Sentinel.
		connection.Of(h).PushHere("+switch-master", usedAsSentinel(h), func(client *frontend.Session) string {
			oldHost, oldPort := sentinelAddress(from, client)
			host, port := sentinelAddress(to, client)
			if host == oldHost && port == oldPort {
				return ""
			}
			return strings.Join([]string{name, oldHost, oldPort, host, port}, " ")
		})
	}
}

func usedAsSentinel(h *command.Handler) bool {
	container, _ := h.Table().Lookup("sentinel")
	return slices.ContainsFunc(container.Subcommands, func(s command.Spec) bool {
		return h.Stats.Commands[s.ID].Calls.Load() > 0
	})
}
