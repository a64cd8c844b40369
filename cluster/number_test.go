package cluster

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// With as many nodes as numbers, many hashes collide.
func TestNodesHaveDistinctNumbers(t *testing.T) {
	const limit = 32
	var records []membership.Record
	for i := range limit {
		records = append(records, membership.Record{ID: ring.NodeID(fmt.Sprintf("%040x", i*7%limit))})
		owners := map[int]ring.NodeID{}
		for _, r := range records {
			number := numberOf(r.ID, records, limit)
			if owners[number] != "" || number < 0 || number >= limit {
				t.Fatalf("among %d nodes %s has number %d, like %q", len(records), r.ID, number, owners[number])
			}
			owners[number] = r.ID
		}
	}
}
