package admin

import (
	"slices"
	"time"
)

const (
	// resignAfter is for how long a master may be cut off before it names a successor. Reset connections return sooner.
	resignAfter = time.Second
	// cutSpread is how long a node may take to notice that all its links are down, since each times out by itself.
	cutSpread = 3 * time.Second
)

// sighting is the cluster as a node sees it at one time.
type sighting struct {
	at     time.Time
	self   string
	serves bool
	nodes  []*instance // see candidates
	quorum int         // how many nodes it takes to serve
}

// announcer decides when a node announces a master.
//
// A node that is being cut off loses its peers one by one, and may name itself in between. Whether it did or was the
// master anyway, it then names the node that the others choose without it, by what it saw before the cut.
type announcer struct {
	named  *instance
	recent []sighting // in which it served; only the first is older than cutSpread
	cutAt  time.Time  // zero while it serves
}

// announcement is what to do after a sighting.
type announcement struct {
	from, to *instance     // nil if there is nothing to announce; they may be the same node at another address
	resigns  bool          // from is this node, which cannot serve
	wait     time.Duration // if not 0, when the next sighting is due
}

func (a *announcer) observe(s sighting) announcement {
	if s.serves && len(s.nodes) > 0 {
		a.cutAt, a.recent = time.Time{}, append(a.recent, s)
		a.forgetBefore(s.at.Add(-cutSpread))
		return a.name(s.nodes[0], false)
	}
	if a.named == nil || a.named.ID != s.self {
		return announcement{}
	}
	if a.cutAt.IsZero() {
		a.cutAt = s.at
		a.forgetBefore(s.at.Add(-cutSpread))
	}
	if wait := a.cutAt.Add(resignAfter).Sub(s.at); wait > 0 {
		return announcement{wait: wait}
	}
	for _, before := range a.recent {
		others := slices.DeleteFunc(slices.Clone(before.nodes), func(n *instance) bool { return n.ID == s.self })
		if len(others) >= max(before.quorum, 1) {
			return a.name(others[0], true)
		}
	}
	return announcement{}
}

// forgetBefore drops the sightings that had been superseded by a time.
func (a *announcer) forgetBefore(t time.Time) {
	for len(a.recent) > 1 && !a.recent[1].at.After(t) {
		a.recent = a.recent[1:]
	}
}

func (a *announcer) name(master *instance, resigns bool) announcement {
	from := a.named
	a.named = master
	return announcement{from: from, to: master, resigns: resigns}
}
