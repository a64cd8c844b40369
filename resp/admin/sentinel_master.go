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

// sentinelMaster is the node that Sentinel clients are to use. up is false when this node is cut off from the quorum.
// Clients then have to ask another.
func sentinelMaster(h *command.Handler, s *cluster.Status) (master *instance, up bool) {
	started := func(n *instance) int64 { return cmp.Or(n.Started, math.MaxInt64) }
	precedes := func(a, b *instance) bool {
		return cmp.Or(flag(a.Slow)-flag(b.Slow), cmp.Compare(started(a), started(b))) < 0
	}
	for i := range s.Nodes {
		n := instanceOf(h, &s.Nodes[i])
		if n.Alive && n.State == "member" && n.Port != 0 && (master == nil || precedes(n, master)) {
			master = n
		}
	}
	if master == nil {
		return instanceOf(h, &s.Nodes[s.Self]), false
	}
	return master, s.Serves
}

// sentinelAddress returns the address of a node that is announced to a Sentinel client.
func sentinelAddress(n *instance, client *frontend.Session) (host, port string) {
	number := n.Announced.Port
	if client.TLS {
		number = n.Announced.TLSPort
	}
	return cmp.Or(n.Announced.Host, n.Host), strconv.Itoa(cmp.Or(int(number), n.Port))
}

// PublishSwitches sends +switch-master to this node's subscribers whenever it names another master, until ctx ends.
// updates returns a channel that is closed when the cluster changes.
func PublishSwitches(ctx context.Context, h *command.Handler, updates func() <-chan struct{}) {
	var last *instance
	for {
		changed := updates()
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
		// An application's PSUBSCRIBE * does not expect such messages unless the node is used as a Sentinel.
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
