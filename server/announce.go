package server

import (
	"cmp"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/admin"
	"github.com/kindredkv/kindred/server/config"
)

// announced returns the addresses that this node announces to clients.
func announced(c *config.Config) cluster.Announced {
	a := &c.Announce
	return cluster.Announced{
		IP: a.IP, IPv4: a.ClientIPv4, IPv6: a.ClientIPv6, Hostname: a.Hostname,
		ClusterPort:    uint16(cmp.Or(a.ClientPort, a.Port)),
		ClusterTLSPort: uint16(cmp.Or(a.ClientTLSPort, a.TLSPort)),
		Host:           a.ReplicaIP,
		Port:           uint16(a.ReplicaPort),
		TLSPort:        uint16(cmp.Or(a.ReplicaPort, c.TLS.Port)),
	}
}

// keepAnnouncing gossips addresses and patterns changed by CONFIG SET, and tells clients which nodes to use.
func (n *Node) keepAnnouncing() {
	configured := make(chan struct{}, 1)
	n.live.Subscribe(func(change config.Change) {
		if err := n.cluster.Announce(announced(change.Config)); err != nil {
			n.log.Error("the announced addresses could not be changed", "error", err)
		}
		if err := n.cluster.SetSerialKeys(change.Config.SerialKeys); err != nil {
			n.log.Error("serial-keys could not be changed", "error", err)
		}
		select {
		case configured <- struct{}{}:
		default:
		}
	})
	n.running.Go(func() { admin.DivertClients(n.life, n.handler.Handler, n.cluster.Updates, configured) })
}
