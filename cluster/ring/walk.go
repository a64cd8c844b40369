package ring

// walker computes preference lists by walking the ring clockwise. It reuses its buffers, because building a table takes
// many walks.
type walker struct {
	ring    []vnode
	zone    []int32 // zone number, by node
	zones   int
	chosen  []int32
	skipped []int32 // nodes skipped because their zone was already chosen
	// round numbers the walks. A node or zone has been seen in the current walk if its entry equals round.
	round              int
	nodeSeen, zoneSeen []int
}

func newWalker(p *placement) *walker {
	w := &walker{
		ring: p.ring, zones: p.zones, zone: make([]int32, len(p.nodes)), nodeSeen: make([]int, len(p.nodes)),
		zoneSeen: make([]int, p.zones),
	}
	numbers := map[string]int32{}
	for i := range p.nodes {
		number, ok := numbers[p.nodes[i].Zone]
		if !ok {
			number = int32(len(numbers))
			numbers[p.nodes[i].Zone] = number
		}
		w.zone[i] = number
	}
	return w
}

// walk returns the first count nodes clockwise from a position in the ring, preferring zones not seen yet. The result
// is valid until the next call.
func (w *walker) walk(start, count int) []int32 {
	w.round++
	w.chosen, w.skipped = w.chosen[:0], w.skipped[:0]
	zones := 0
	for i := 0; i < len(w.ring) && len(w.chosen) < count; i++ {
		at := start + i
		if at >= len(w.ring) {
			at -= len(w.ring)
		}
		node := w.ring[at].node
		if w.nodeSeen[node] == w.round {
			continue
		}
		w.nodeSeen[node] = w.round
		if zone := w.zone[node]; w.zoneSeen[zone] != w.round {
			w.zoneSeen[zone] = w.round
			zones++
		} else if zones < w.zones {
			w.skipped = append(w.skipped, node)
			continue
		}
		w.chosen = append(w.chosen, node)
		if zones == w.zones && len(w.skipped) > 0 {
			// Every zone has a replica, so the skipped nodes follow in ring order.
			space := min(count-len(w.chosen), len(w.skipped))
			w.chosen = append(w.chosen, w.skipped[:space]...)
			w.skipped = w.skipped[:0]
		}
	}
	return w.chosen
}
