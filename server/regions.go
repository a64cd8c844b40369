package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/server/config"
)

// regionHost returns what the links to other regions need from this process.
func (n *Node) regionHost() region.Host {
	return region.Host{
		Settings: func() region.Settings { return n.regionSettings(n.live.Config()) }, Network: n.seams.Network,
		RunAs: func(ctx context.Context, user string, commands []byte) ([]byte, error) {
			const unlimited = 100 * 365 * 24 * time.Hour // a command may block
			return n.runAs(ctx, user, peerAddress, commands, bounds{timeout: unlimited, bytes: 1 << 30})
		},
		Admit: n.handler.AdmitForwarded,
	}
}

func (n *Node) regionSettings(c *config.Config) region.Settings {
	port := strconv.Itoa(c.RegionPort())
	s := region.Settings{
		Name: c.Region.Name, Backlog: c.Region.Backlog, Flush: c.Region.Flush,
		Listen:    nodeListener(c, n.host, c.RegionPort()),
		Advertise: cmp.Or(c.Region.Advertise, net.JoinHostPort(n.advertised, port)),
	}
	s.Cluster = c.ClusterName
	for _, secret := range []config.Secret{c.Region.Secret, c.Region.OtherSecret} {
		if secret != "" {
			s.Secrets = append(s.Secrets, string(secret))
		}
	}
	return s
}

// listenForRegions opens or closes region-port.
func (n *Node) listenForRegions(c *config.Config) error {
	if err := n.cluster.Regions().Listen(n.regionSettings(c)); err != nil {
		return fmt.Errorf("region-port %d: %w", c.RegionPort(), err)
	}
	return nil
}

// checkRegion applies a CONFIG SET to region-port, or rejects it.
func (n *Node) checkRegion(change config.Change) *config.Fault {
	if err := n.listenForRegions(change.Config); err != nil {
		return &config.Fault{Directive: "region", Err: err}
	}
	return nil
}
