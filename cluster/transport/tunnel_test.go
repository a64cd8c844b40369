package transport_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// mesh is nodes a to d, each the peer of all others.
type mesh struct {
	*memnet.Network
	t     *testing.T
	nodes map[string]*node
}

func withMesh(t *testing.T, change func(*transport.Options), test func(mesh, memnet.Mode)) {
	for _, mode := range []memnet.Mode{memnet.Reset, memnet.Silent} {
		synctest.Test(t, func(t *testing.T) {
			m := mesh{memnet.New(), t, map[string]*node{}}
			all := []transport.Peer{peerOf("a"), peerOf("b"), peerOf("c"), peerOf("d")}
			for _, p := range all {
				m.nodes[p.ID] = start(t, m.Network, p.ID, func(o *transport.Options) {
					o.Running, o.ProbeKind = func(string) bool { return true }, 1
					if change != nil {
						change(o)
					}
				})
				m.nodes[p.ID].SetPeers(all)
			}
			m.wantRoute("direct")
			test(m, mode)
		})
	}
}

// route returns how a reaches b: "direct", "none", or the proxy.
func (m mesh) route() string {
	a, payload := m.nodes["a"], numbered(1, 3*transport.MaxShort)
	switch r := a.request("b", payload, 0); {
	case r.Err != nil || !bytes.HasSuffix(r.Payload, payload):
		return "none"
	case a.Proxy("b") == "":
		return "direct"
	}
	return a.Proxy("b")
}

func (m mesh) wantRoute(want string) {
	m.t.Helper()
	time.Sleep(5 * time.Second) // fake time
	if got := m.route(); got != want {
		m.t.Fatalf("the route is %s, want %s:\n%s", got, want, &m.nodes["a"].log)
	}
}

func TestTunnelFollowsTheLinks(t *testing.T) {
	withMesh(t, nil, func(m mesh, mode memnet.Mode) {
		m.Partition(mode, []string{"b"}, []string{"a", "d"})
		m.wantRoute("c")
		m.HealBoth("b", "d")
		m.wantRoute("c")
		m.wantRoute("c")
		m.nodes["c"].Close()
		m.wantRoute("d")
		m.HealAll()
		m.wantRoute("direct")
	})
}

func TestTunnelOutlastsAFlappingLink(t *testing.T) {
	withMesh(t, nil, func(m mesh, mode memnet.Mode) {
		m.nodes["d"].Close()
		m.Cut("a", "b", mode)
		m.wantRoute("c")
		before := m.nodes["a"].eventList()
		for range 10 {
			m.HealAll()
			time.Sleep(1500 * time.Millisecond) // fake time
			m.Cut("a", "b", mode)
			m.wantRoute("c")
		}
		if after := m.nodes["a"].eventList(); after != before {
			m.t.Errorf("the events %s became %s", before, after)
		}
	})
}

func TestReturningNodeNeedsNoTunnel(t *testing.T) {
	withMesh(t, nil, func(m mesh, mode memnet.Mode) {
		for range 20 {
			m.Partition(mode, []string{"b"}, []string{"a", "c", "d"})
			m.wantRoute("none")
			m.HealAll()
			m.wantRoute("direct")
		}
		for id, n := range m.nodes {
			if log := n.log.String(); strings.Contains(log, "tunneled") {
				m.t.Errorf("%s has used a tunnel:\n%s", id, log)
			}
		}
	})
}

func TestNoTunnelToAStoppedNode(t *testing.T) {
	withMesh(t, func(o *transport.Options) { o.Running = nil }, func(m mesh, mode memnet.Mode) {
		m.CutBoth("a", "b", mode)
		m.wantRoute("none")
	})
}

func TestProxyServesOnlyMembers(t *testing.T) {
	var removed atomic.Bool
	refuse := func(o *transport.Options) {
		o.Refuses = func(id string) bool { return o.ID == "c" && id == "a" && removed.Load() }
	}
	withMesh(t, refuse, func(m mesh, mode memnet.Mode) {
		m.nodes["d"].SetPeers([]transport.Peer{peerOf("a")}) // d does not know the target
		removed.Store(true)
		m.CutBoth("a", "b", mode)
		m.wantRoute("none")
		removed.Store(false)
		m.wantRoute("c")
	})
}
