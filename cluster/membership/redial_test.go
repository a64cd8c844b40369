package membership

import (
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/cluster/ring"
)

// A node that misses many members joins only some of them, and learns of all.
func TestJoinsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires()
		nodes := startMany(t, w, maxJoinsPerRound+3)
		var addresses []string
		for _, n := range nodes {
			addresses = append(addresses, n.options.Self.GossipAddress())
		}
		last := start(t, w, len(nodes)+1, func(o *Options) { o.Join, o.Self.State = nil, ring.Joining })
		nodes = append(nodes, last)
		defer stop(nodes...)
		before := w.dials.Load()
		if responded, err := last.dial(t.Context(), nil, addresses); !responded {
			t.Fatal(err)
		}
		if dials := w.dials.Load() - before; dials > maxJoinsPerRound {
			t.Errorf("it met %d members", dials)
		}
		awaitTogether(t, nodes)
	})
}
