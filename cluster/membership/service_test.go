package membership

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// service is a name that resolves to the hosts of nodes 1 to size.
type service struct{ size atomic.Int32 }

func (s *service) lookup(name string) (ips []net.IP, err error) {
	if ip := net.ParseIP(name); ip != nil {
		return []net.IP{ip}, nil
	}
	for i := range int(s.size.Load()) {
		ips = append(ips, net.ParseIP(host(i+1)))
	}
	return ips, nil
}

// as configures a node in the given state whose only seed is the service.
func (s *service) as(state ring.State) func(*Options) {
	return func(o *Options) { o.Self.State, o.Join, o.Lookup = state, []string{"service:17379"}, s.lookup }
}

// A new node keeps resolving a name at which it finds only itself. A member may be the only one.
func TestReachingOneselfIsNotJoining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, s := newWires(), &service{}
		s.size.Store(1)
		member := start(t, w, 1, s.as(ring.Member))
		await(t, "the member needs no other", member.Joined)
		stop(member)

		first := start(t, w, 1, s.as(ring.Joining))
		second := start(t, w, 2, func(o *Options) { o.Join = nil })
		defer stop(first, second)
		await(t, "a first attempt", first.SeedsDialed)
		if why := first.JoinFailure(); first.Joined() || !strings.Contains(why, "only to this node") {
			t.Errorf("joined %v, it says %q", first.Joined(), why)
		}
		s.size.Store(2)
		awaitTogether(t, []*node{first, second})
	})
}

// Nodes that start on both sides of a partition know the other side only through the name.
func TestSeedNameHealsPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, s := newWires(), &service{}
		s.size.Store(4)
		w.partition([]string{host(1), host(2)}, []string{host(3), host(4)})
		var nodes []*node
		for i := range 4 {
			nodes = append(nodes, start(t, w, i+1, s.as(ring.Joining)))
		}
		defer stop(nodes...)
		time.Sleep(time.Minute) // fake time, in which each side settles
		awaitTogether(t, nodes[:2])
		awaitTogether(t, nodes[2:])
		w.heal()
		awaitTogether(t, nodes)
		await(t, "all addresses have responded", nodes[0].SeedsReached)
	})
}
