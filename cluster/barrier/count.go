package barrier

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
)

// nodes is a set.
type nodes []ring.NodeID

func (set nodes) lacks(id ring.NodeID) bool { return !slices.Contains(set, id) }

// counter derives numbers of copies from sets of nodes.
type counter struct {
	table *ring.Table
	w     int // the copies that each write had when it was acknowledged
}

// newCounter takes the configured W, and the lowest that the client has chosen or 0. It relies on no more than a
// majority, which is all that a serial write waits for.
func newCounter(table *ring.Table, configured, chosen uint8) counter {
	return counter{table, min(int(min(configured, cmp.Or(chosen, configured))), len(table.Primaries(0))/2+1)}
}

// missing returns how many members are not in a set.
func (c counter) missing(set nodes) (n int) {
	for _, member := range c.table.Nodes() {
		if !member.Gone() && set.lacks(member.ID) {
			n++
		}
	}
	return n
}

// acknowledged returns how many of the w copies are certainly on the nodes of a set. Any member can have one as a hint.
func (c counter) acknowledged(set nodes) int { return max(0, c.w-c.missing(set)) }

// inEveryGroup returns how many primaries every slot has in a set.
func (c counter) inEveryGroup(set nodes) int {
	least := len(set)
	for _, g := range c.table.Groups().All {
		least = min(least, len(slices.DeleteFunc(slices.Clone(g.Primaries), set.lacks)))
	}
	return least
}
