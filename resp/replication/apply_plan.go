package replication

import "slices"

const (
	// roundUnits is how far a round looks into the queue, and roundBytes about the most that it takes.
	roundUnits, roundBytes = 4096, 32 << 20
	// These bound a group of several units, well below what a majority can order as one write.
	groupKeys, groupBytes = 1024, 512 << 10
)

// group is units that run in order on one connection. The groups of a round have no checkpoint in common.
type group struct {
	entries     []*entry
	keys, bytes int
}

// round is the state of planRound.
type round struct {
	groups []*group
	// wide has the units on several slots, and all others on those slots, so that they share one transaction.
	wide *group
	of   map[Checkpoint]*group
	// closed are the checkpoints whose further units have to wait for the next round.
	closed map[Checkpoint]bool
}

// planRound chooses the units to run next, which include the first that is not done. It does no I/O.
func planRound(queue []*entry) []*group {
	wide := &group{}
	r := round{[]*group{wide}, wide, make(map[Checkpoint]*group, len(queue)), map[Checkpoint]bool{}}
	for i, bytes := 0, 0; i < len(queue) && bytes < roundBytes; i++ {
		e := queue[i]
		if e.done {
			continue
		}
		taken := r.take(e)
		if taken {
			bytes += e.bytes
		}
		if !taken || e.value != nil {
			for _, at := range e.checkpoints {
				r.closed[at] = true
			}
		}
	}
	return slices.DeleteFunc(r.groups, func(g *group) bool { return len(g.entries) == 0 })
}

// take merges a unit and the groups that it must follow into one, if they fit. A part of a large value stays alone.
func (r *round) take(e *entry) (taken bool) {
	before := make([]*group, 0, 4)
	keys, bytes := e.keys, e.bytes
	follow := func(g *group) {
		if g != nil && !slices.Contains(before, g) {
			before, keys, bytes = append(before, g), keys+g.keys, bytes+g.bytes
		}
	}
	if len(e.checkpoints) > 1 {
		follow(r.wide)
	}
	for _, at := range e.checkpoints {
		follow(r.of[at])
		shares := keys > e.keys
		if r.closed[at] || (shares && (keys > groupKeys || bytes > groupBytes || e.value != nil)) {
			return false
		}
	}
	if len(before) == 0 {
		before = append(before, &group{})
		r.groups = append(r.groups, before[0])
	}
	to := before[0]
	for _, g := range before[1:] { // each has only one checkpoint, which e has too
		to.entries, g.entries = append(to.entries, g.entries...), nil
	}
	to.entries, to.keys, to.bytes = append(to.entries, e), keys, bytes
	for _, at := range e.checkpoints {
		r.of[at] = to
	}
	return true
}
