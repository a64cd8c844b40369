package region_test

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// inRealTime is simulate for faults that make goroutines wait for locks, which stops fake time.
func inRealTime(t *testing.T) *world {
	t.Parallel()
	w := &world{t: t, net: memnet.New()}
	t.Cleanup(func() {
		for _, s := range w.sites {
			for i := range s.Nodes {
				s.Stop(i)
			}
		}
	})
	return w
}

// hangDisk blocks a node's disk until the test ends, and waits until the others have lost the node. Later commands go
// to those.
func (s *site) hangDisk(node int) {
	end := make(chan struct{})
	s.w.t.Cleanup(func() { close(end) })
	s.FailDisk(node, &clustertest.DiskFault{Until: end})
	s.mu.Lock()
	delete(s.running, node)
	s.mu.Unlock()
	s.Await("disconnected", func() bool { return s.Nodes[node].Serving() != nil })
}

func TestALinkLeavesARelayWhoseDiskHangs(t *testing.T) {
	w := inRealTime(t)
	a, b := w.linked(3), w.linked(1)
	w.net.Partition(memnet.Reset, a.hosts()[1:], b.hosts())
	a.expect("SET before 1", "OK")
	b.receive(a) // through the first node
	w.net.HealAll()

	a.hangDisk(0)
	a.await("SET after 1", "OK")
	b.await("GET after", "1")
}

func TestAGatewayWhoseDiskHangsIsReplaced(t *testing.T) {
	w := inRealTime(t)
	a, b := w.linked(1), w.linked(3)
	b.hangDisk(slices.IndexFunc(b.Nodes, func(n *clustertest.Node) bool { return n.ID == b.status().Gateway }))
	a.expect("SET after 1", "OK")
	b.receive(a)
	b.await("GET after", "1")
}
