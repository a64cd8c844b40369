package rebalance

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// savedRecords is a membership.Storage that is only read.
type savedRecords struct {
	membership.Storage
	encoded []byte
}

func (s savedRecords) Load() ([]byte, error) { return s.encoded, nil }

// A node without `join` starts as a member. That does not complete a rebuild which an earlier run has begun.
func TestDetectIncomplete(t *testing.T) {
	for _, c := range []struct {
		name           string
		state          ring.State
		restarts, want bool
	}{
		{"a founder", ring.Member, false, false},
		{"a joining node", ring.Joining, false, true},
		{"a member that restarts during its rebuild", ring.Member, true, true},
	} {
		store, err := engine.Open(engine.DefaultOptions())
		if err != nil {
			t.Fatal(err)
		}
		self := membership.Record{
			ID: ring.NodeID(strings.Repeat("a", 40)), Host: "h", PeerPort: 1, GossipPort: 2, Weight: 1, Replicas: 3,
			Vnodes: 8, State: c.state,
		}
		var saved savedRecords
		if earlier := self; c.restarts {
			earlier.Incomplete = true
			saved.encoded = membership.Encode([]membership.Record{earlier})
		}
		if got, err := DetectIncomplete(store, saved, &self); got != c.want || self.Incomplete != c.want || err != nil {
			t.Errorf("%s: %v, in its record %v, %v", c.name, got, self.Incomplete, err)
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}
}
