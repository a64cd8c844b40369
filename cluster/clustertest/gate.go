package clustertest

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// gate is the network as seen by one run of a node. Once the run has ended it refuses to listen or dial, even though
// goroutines of that run may still be active.
type gate struct {
	*memnet.Host
	stall  *stall
	closed atomic.Bool
}

func (g *gate) close() { g.closed.Store(true) }

// Listen listens on the host unless the run has ended.
func (g *gate) Listen(addr string) (net.Listener, error) {
	if g.closed.Load() {
		return nil, syscall.ENETDOWN
	}
	l, err := g.Host.Listen(addr)
	if err != nil {
		return nil, err
	}
	return stalledListener{l, g.stall}, nil
}

// Dial dials from the host unless the run has ended.
func (g *gate) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if g.closed.Load() {
		return nil, syscall.ENETDOWN
	}
	c, err := g.Host.Dial(ctx, addr)
	if err == nil && g.closed.Load() {
		c.Close()
		return nil, syscall.ENETDOWN
	}
	if err != nil {
		return nil, err
	}
	return stalledConn{c, g.stall}, nil
}
