package outlier

import (
	"maps"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/wire"
)

// maxObservers is how many nodes observe each node, and how many each observes.
const maxObservers = 4

// observedBy returns the members that follow an observer, cyclically.
func observedBy(observer ring.NodeID, members []ring.NodeID) (observed []ring.NodeID) {
	at := slices.Index(members, observer)
	for i := 1; at >= 0 && i <= min(maxObservers, len(members)-1); i++ {
		observed = append(observed, members[(at+i)%len(members)])
	}
	return observed
}

// A report is repeated every reportInterval, and counts for reportLease.
const reportInterval, reportLease = time.Second, 5 * time.Second

// report lists the nodes that an observer finds slow.
type report struct {
	slow     []ring.NodeID
	received time.Time
}

// reports has the latest report of each observer.
type reports map[ring.NodeID]report

func (all reports) expire(now time.Time) {
	maps.DeleteFunc(all, func(_ ring.NodeID, r report) bool { return now.Sub(r.received) > reportLease })
}

// current leaves out what failed observers have said about others. Their last reports may have reached only some nodes,
// and two that disagree on a verdict each refuse the other as leader.
func (all reports) current(answers func(ring.NodeID) bool) reports {
	left := reports{}
	for from, r := range all {
		switch {
		case len(r.slow) == 0:
		case answers(from):
			left[from] = r
		case slices.Contains(r.slow, from):
			left[from] = report{slow: []ring.NodeID{from}}
		}
	}
	return left
}

// verdict returns the nodes that report themselves, or that a majority of their observers, and at least two, find slow.
// It is sorted.
func (all reports) verdict(members int) (slow []ring.NodeID) {
	needed, votes := max(2, min(maxObservers, members-1)/2+1), map[ring.NodeID]int{}
	for from, r := range all {
		for _, id := range r.slow {
			if votes[id]++; votes[id] == needed || id == from {
				slow = append(slow, id)
			}
		}
	}
	slices.Sort(slow)
	return slices.Compact(slow)
}

func encodeReport(slow []ring.NodeID) (b []byte) {
	for _, id := range slow {
		b = wire.AppendBytes(b, []byte(id))
	}
	return b
}

func decodeReport(b []byte) (slow []ring.NodeID, ok bool) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		id := ring.NodeID(r.Bytes())
		if r.Failed() || len(slow) > maxObservers || slices.Contains(slow, id) {
			return nil, false
		}
		slow = append(slow, id)
	}
	return slow, true
}
