package admin

import (
	"slices"
	"time"
)

const (
	// briefOutage is for how long a node keeps its clients without serving them. Reset connections return sooner.
	briefOutage = time.Second
	// cutSpread is how long a node may take to notice that all its links are down, since each times out by itself.
	cutSpread = 3 * time.Second
)

// sample is the cluster as a node sees it at one time.
type sample struct {
	at     time.Time
	self   string
	serves bool
	nodes  []*instance // see candidates
	quorum int         // how many nodes it takes to serve
}

// others returns some nodes without this one and the excluded ones, or nil if they are too few to serve.
func (s *sample) others(nodes, excluded []*instance) []*instance {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *instance) bool {
		return n.ID == s.self || slices.ContainsFunc(excluded, func(o *instance) bool { return o.ID == n.ID })
	})
	if len(others) < max(s.quorum, 1) {
		return nil
	}
	return others
}

// outageDetector decides where a node sends its clients.
//
// A node that is being cut off loses its peers one by one. What it saw before the first loss tells which nodes still
// serve, and which master they choose.
type outageDetector struct {
	master *instance
	recent []sample  // in which it served; only the first is older than cutSpread
	since  time.Time // of the outage; zero while it serves
}

// decision is what to do after a sample.
type decision struct {
	// others can probably serve while this node cannot. Clients are to be sent there once wait has passed.
	others []*instance
	wait   time.Duration
	// from and to are a switch of the master, or nil. They may be the same node, at the same or another address.
	from, to *instance
}

func (d *outageDetector) observe(s sample) (v decision) {
	if s.serves && len(s.nodes) > 0 {
		if last := len(d.recent) - 1; last >= 0 && len(s.nodes) > len(d.recent[last].nodes) {
			d.recent = nil // no cut has begun before a node appeared
		}
		d.since, d.recent = time.Time{}, append(d.recent, s)
		d.forgetBefore(s.at.Add(-cutSpread))
		v.from, v.to, d.master = d.master, s.nodes[0], s.nodes[0]
		return v
	}
	if d.since.IsZero() {
		d.since = s.at
		d.forgetBefore(s.at.Add(-cutSpread))
	}
	v.others, v.wait = s.others(s.nodes, nil), max(0, d.since.Add(briefOutage).Sub(s.at))
	if v.others == nil && len(d.recent) > 0 {
		v.others = s.others(d.recent[0].nodes, s.nodes) // those that it still reaches are cut off with it
	}
	// Another master that it has named is still right, or the nodes that serve say so.
	if v.others != nil && v.wait == 0 && d.master != nil && d.master.ID == s.self {
		v.from, v.to, d.master = d.master, v.others[0], v.others[0]
	}
	return v
}

// forgetBefore drops the samples that had been superseded by a time.
func (d *outageDetector) forgetBefore(t time.Time) {
	for len(d.recent) > 1 && !d.recent[1].at.After(t) {
		d.recent = d.recent[1:]
	}
}
