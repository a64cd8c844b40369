package cluster

import (
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

func (n *Node) newMonitor(show func(lines []byte, here bool)) *feed.Monitor {
	if show == nil {
		show = func([]byte, bool) {}
	}
	return feed.NewMonitor(feed.MonitorOptions{
		Show: show, Logger: n.logger,
		// A closure, because the transport does not exist yet.
		Call: func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply)) {
			n.peers.Call(string(id), kind, payload, timeout, done)
		},
	})
}

// Monitor returns the feed of executed commands, for MONITOR.
func (n *Node) Monitor() *feed.Monitor { return n.monitor }
