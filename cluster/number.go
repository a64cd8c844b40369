package cluster

import (
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// Number is below limit, and differs between nodes that know the same members, if there are fewer than limit of them.
func (n *Node) Number(limit int) int { return numberOf(n.peers.Self, n.peers.Records(), limit) }

// numberOf is a hash of the node's id, so that it stays the same while other nodes come and go. Of nodes with equal
// hashes the one with the lowest id keeps it. The others take the free numbers from 0 up, in the order of their ids.
func numberOf(self ring.NodeID, records []membership.Record, limit int) int {
	hash := func(id ring.NodeID) int { return int(xxh3.HashString(string(id)) % uint64(limit)) }
	displaced := func(id ring.NodeID) bool {
		own := hash(id)
		return slices.ContainsFunc(records, func(r membership.Record) bool { return r.ID < id && hash(r.ID) == own })
	}
	if !displaced(self) {
		return hash(self)
	}
	taken, ahead := make([]bool, limit), 0
	for _, r := range records {
		taken[hash(r.ID)] = true
		if r.ID < self && displaced(r.ID) {
			ahead++
		}
	}
	for number := range limit {
		if taken[number] {
			continue
		}
		if ahead == 0 {
			return number
		}
		ahead--
	}
	return hash(self)
}
