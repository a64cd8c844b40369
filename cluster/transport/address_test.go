package transport_test

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// resolver is a network on which one address of b stands for a host. Without a host, a lookup hangs.
type resolver struct {
	transport.Network
	advertised string
	host       atomic.Value
}

func (r *resolver) Dial(ctx context.Context, address string) (net.Conn, error) {
	if address != r.advertised {
		return r.Network.Dial(ctx, address)
	}
	if host := r.host.Load().(string); host != "" {
		return r.Network.Dial(ctx, host+":1")
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// named is node a, which knows b by an address that leads to host b at first.
type named struct {
	*memnet.Network
	t    *testing.T
	dns  *resolver
	a, b *node
}

func withName(t *testing.T, advertised string, test func(*named)) {
	synctest.Test(t, func(t *testing.T) {
		n := &named{Network: memnet.New(), t: t}
		n.dns = &resolver{Network: n.Host("a"), advertised: advertised}
		n.dns.host.Store("b")
		n.b = start(t, n.Network, "b", nil)
		n.a = start(t, n.Network, "a", func(o *transport.Options) { o.Network = n.dns })
		n.a.SetPeers([]transport.Peer{{ID: "b", Address: advertised}})
		n.want(2*time.Second, true)
		test(n)
	})
}

func (n *named) want(after time.Duration, up bool) {
	n.t.Helper()
	time.Sleep(after) // fake time
	if err := n.a.request("b", []byte("x"), 0).Err; (err == nil) != up {
		n.t.Fatalf("a call ends with %v, want success: %t\n%s", err, up, &n.a.log)
	}
}

// move restarts b on another host.
func (n *named) move(host string) {
	n.b.Close()
	n.b = start(n.t, n.Network, "b", func(o *transport.Options) { o.Network = n.Host(host) })
}

func TestPeerIsReachedWhileDNSIsDown(t *testing.T) {
	withName(t, "b.example:1", func(n *named) {
		n.dns.host.Store("")
		n.Cut("a", "b", memnet.Reset)
		n.HealAll()
		n.want(150*time.Millisecond, true)
	})
}

func TestFormerlySlowPeerIsReachedWhileDNSIsDown(t *testing.T) {
	withName(t, "b.example:1", func(n *named) {
		n.SetDelay("a", "b", 1100*time.Millisecond)
		for range 40 {
			n.want(0, true)
		}
		n.SetDelay("a", "b", 0)
		n.dns.host.Store("")
		n.Cut("a", "b", memnet.Reset)
		n.HealAll()
		n.want(150*time.Millisecond, true)
	})
}

func TestMovedPeerIsReachedBeforeDNSKnows(t *testing.T) {
	for advertised, want := range map[string]bool{"b.example:1": true, "10.0.0.2:1": false} {
		withName(t, advertised, func(n *named) {
			n.CutBoth("a", "b", memnet.Silent)
			n.move("new")
			n.want(time.Minute, false)
			n.b.SetPeers([]transport.Peer{peerOf("a")})
			n.want(1100*time.Millisecond, want)
		})
	}
}

func TestAnotherNodeAtTheOldAddressHidesNoPeer(t *testing.T) {
	withName(t, "b.example:1", func(n *named) {
		n.move("far")
		n.dns.host.Store("far")
		n.SetDelay("a", "far", 200*time.Millisecond)
		start(n.t, n.Network, "c", func(o *transport.Options) { o.Network = n.Host("b") })
		n.want(3*time.Second, true)
	})
}

func TestAnyAddressOfANameIsEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		start(t, network, "b", func(o *transport.Options) { o.Network = network.Host("10.0.0.2") })
		network.Cut("a", "10.0.0.1", memnet.Silent)
		lookup := func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")}, nil
		}
		a := start(t, network, "a", func(o *transport.Options) {
			o.Network = transport.Resolving{Network: network.Host("a"), Lookup: lookup}
		})
		a.SetPeers([]transport.Peer{{ID: "b", Address: "b.example:1"}})
		(&named{t: t, a: a}).want(150*time.Millisecond, true)
	})
}

func TestProxyIsNotTakenForThePeer(t *testing.T) {
	withMesh(t, nil, func(m mesh, mode memnet.Mode) {
		m.nodes["d"].Close()
		m.CutBoth("a", "b", mode)
		m.wantRoute("c")
		m.wantRoute("c")
		if log := m.nodes["c"].log.String(); strings.Contains(log, "another id") {
			m.t.Error(log)
		}
	})
}
