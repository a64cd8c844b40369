package ring

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/object"
)

// Token is a position on the circle.
type Token uint64

// Table is the placement of every slot. It is immutable.
type Table struct {
	nodes     []Node // sorted by id, without removed nodes
	index     map[NodeID]int
	current   placement
	next      placement  // equal to current when there is no change
	survivors *placement // current without lost nodes, while their removal waits for a settling change
	pending   [][]NodeID // by slot: primaries in next but not in current; nil when there is no change
	change    change
	version   uint64
	id        uint64 // of the change
	// fallbacks caches Fallbacks by slot. It is nil when every node is a primary of every slot.
	fallbacks []atomic.Pointer[[]NodeID]
	groups    func() *Groups
}

// Build assigns the slots to the nodes, which may be in any order. Every slot gets replicas primaries, or all nodes if
// there are fewer. Removed nodes must be included: they show whose tokens were taken over and which changes are done.
func Build(nodes []Node, vnodes, replicas int) *Table {
	t := &Table{index: map[NodeID]int{}}
	t.groups = sync.OnceValue(t.findGroups)
	all := slices.Clone(nodes)
	slices.SortFunc(all, func(a, b Node) int { return strings.Compare(string(a.ID), string(b.ID)) })
	for i := range all {
		all[i].Weight = max(1, all[i].Weight)
		all[i].Replaces = tokensOf(all, &all[i])
		if all[i].State != Removed {
			t.index[all[i].ID] = len(t.nodes)
			t.nodes = append(t.nodes, all[i])
		}
	}
	t.version = versionOf(all, vnodes, replicas)
	t.change = resolve(all)
	t.id = t.change.id(vnodes, replicas)
	t.current = place(t.change.before, vnodes, replicas)
	t.next = t.current
	if len(t.change.active) > 0 {
		t.next = place(t.change.after, vnodes, replicas)
		if t.change.settling {
			t.current, t.next = t.next, t.current
		}
		t.pending = make([][]NodeID, object.Slots)
		for slot := range t.pending {
			now := t.current.primaries(object.Slot(slot))
			for _, id := range t.next.primaries(object.Slot(slot)) {
				if !slices.Contains(now, id) {
					t.pending[slot] = append(t.pending[slot], id)
				}
			}
		}
	}
	left := slices.DeleteFunc(slices.Clone(t.current.nodes), func(n Node) bool { return n.Gone() })
	if t.Settling() && len(left) < len(t.current.nodes) && len(left) > 0 {
		survivors := place(left, vnodes, replicas)
		t.survivors = &survivors
	}
	if len(t.current.nodes) > t.current.n {
		t.fallbacks = make([]atomic.Pointer[[]NodeID], object.Slots)
	}
	return t
}

// versionOf hashes the inputs of the placement.
func versionOf(nodes []Node, vnodes, replicas int) uint64 {
	var b []byte
	b = binary.AppendUvarint(b, uint64(vnodes))
	b = binary.AppendUvarint(b, uint64(replicas))
	for _, n := range nodes {
		b = binary.AppendUvarint(b, uint64(n.Weight))
		b = append(b, byte(n.State), byte(n.Phase))
		b = binary.AppendUvarint(b, n.Change)
		b = binary.AppendUvarint(b, uint64(n.NextWeight))
		for _, text := range []string{n.Zone, n.NextZone, string(n.ID), string(n.Replaces)} {
			b = binary.AppendUvarint(b, uint64(len(text)))
			b = append(b, text...)
		}
		if n.Removal != 0 || n.Follows != 0 {
			b = binary.AppendUvarint(binary.AppendUvarint(append(b, 0xff), n.Removal), n.Follows)
		}
	}
	return xxh3.Hash(b)
}

// Version is equal on all nodes that know the same records.
func (t *Table) Version() uint64 { return t.version }

// Nodes returns all nodes that are not removed, sorted by id. The slice must not be modified.
func (t *Table) Nodes() []Node { return t.nodes }

// Index is the position of a node in Nodes.
func (t *Table) Index(id NodeID) (int, bool) {
	i, ok := t.index[id]
	return i, ok
}

// Primaries returns the replicas that serve a slot's reads. In a healthy cluster the first is the coordinator. The
// slice must not be modified.
func (t *Table) Primaries(slot object.Slot) []NodeID { return t.current.primaries(slot) }

// Runs yields the ranges [first, end) of consecutive slots with the same primaries. In a small cluster there are far
// fewer ranges than slots.
func (t *Table) Runs() iter.Seq2[object.Slot, object.Slot] {
	return func(yield func(first, end object.Slot) bool) {
		for first, end := object.Slot(0), object.Slot(1); first < object.Slots; first, end = end, end+1 {
			for end < object.Slots && slices.Equal(t.Primaries(first), t.Primaries(end)) {
				end++
			}
			if !yield(first, end) {
				return
			}
		}
	}
}

// Pending returns the nodes of Next that are not current primaries. The slice must not be modified.
func (t *Table) Pending(slot object.Slot) []NodeID {
	if t.pending == nil {
		return nil
	}
	return t.pending[slot]
}

// Next returns the nodes that a write must also reach during a ring change: the slot's future primaries or, while the
// change settles, its former ones. Without a change it equals Primaries. The slice must not be modified.
func (t *Table) Next(slot object.Slot) []NodeID { return t.next.primaries(slot) }

// Surviving returns the nodes to which a slot's data is handed off. These are its primaries, except for lost nodes
// whose removal waits for the settling change. If that leaves none, it returns the primaries that the slot will have
// after the removal. The slice must not be modified.
func (t *Table) Surviving(slot object.Slot) []NodeID {
	primaries := t.Primaries(slot)
	if t.survivors == nil {
		return primaries
	}
	left := slices.DeleteFunc(slices.Clone(primaries), func(id NodeID) bool {
		return !slices.ContainsFunc(t.survivors.nodes, func(n Node) bool { return n.ID == id })
	})
	if len(left) == 0 {
		return t.survivors.primaries(slot)
	}
	return left
}

// Changing reports whether a ring change is in progress.
func (t *Table) Changing() bool { return t.pending != nil }

// Settling reports whether the current change is settling: all nodes that gain slots are bootstrapped and serve reads.
func (t *Table) Settling() bool { return t.change.settling }

// ChangeID identifies the two placements of the current change. It is equal on all nodes that see the same placements,
// regardless of queued changes.
func (t *Table) ChangeID() uint64 { return t.id }

// ChangeStamp is a hash of Active. It tells the current change from an earlier one between the same placements.
func (t *Table) ChangeStamp() uint64 {
	var numbers []byte
	for _, n := range t.change.active {
		numbers = binary.BigEndian.AppendUint64(numbers, n)
	}
	return max(1, xxh3.Hash(numbers))
}

// Active returns the numbers of the changes in progress. The slice must not be modified.
func (t *Table) Active() []uint64 { return t.change.active }

// Participates reports whether a node is part of the change in progress.
func (t *Table) Participates(n *Node) bool {
	return slices.Contains(t.change.active, n.Change) && n.Open()
}

// IsStale reports whether a member's record shows an open change that is in fact done. This happens when two nodes
// write the record concurrently and the outdated content wins.
func (t *Table) IsStale(n Node) bool {
	return n.State == Member && n.Open() && t.change.phases[n.Change] == Done
}

// Preference is the slot's whole preference list: its primaries, then the fallbacks. It is computed at each call.
func (t *Table) Preference(slot object.Slot) []NodeID {
	return t.current.walk(slot, len(t.nodes))
}

// Fallbacks returns the nodes that replace unavailable primaries of the slot, in order: the remainder of its preference
// list. Nodes that the current change takes out of the cluster are omitted, because their hints would be lost with
// them. The slice must not be modified.
func (t *Table) Fallbacks(slot object.Slot) []NodeID {
	if t.fallbacks == nil {
		return nil
	}
	if have := t.fallbacks[slot].Load(); have != nil {
		return *have
	}
	list := slices.DeleteFunc(t.current.walk(slot, len(t.current.nodes))[t.current.n:], t.departs)
	t.fallbacks[slot].Store(&list)
	return list
}

// departs reports whether a node is outside the placement that the current change leads to.
func (t *Table) departs(id NodeID) bool {
	after := t.next.nodes
	if t.Settling() {
		after = t.current.nodes
	}
	return !slices.ContainsFunc(after, func(n Node) bool { return n.ID == id })
}

// Tokens are the tokens of a node, in order.
func (t *Table) Tokens(id NodeID) []Token {
	var out []Token
	for _, v := range t.current.ring {
		if t.current.nodes[v.node].ID == id {
			out = append(out, v.token)
		}
	}
	return out
}

// placement is a ring over a subset of the nodes.
type placement struct {
	nodes []Node
	ring  []vnode // sorted by token
	zones int     // number of distinct zones
	n     int     // primaries per slot
	// lists concatenates the distinct lists of primaries, and listOf maps each slot to its list. Every command reads
	// these, and the deduplication keeps them small enough for the CPU cache.
	lists  []NodeID
	listOf []uint16
}

type vnode struct {
	token Token
	node  int32
}

func place(nodes []Node, vnodes, replicas int) placement {
	p := placement{nodes: nodes}
	zones := map[string]bool{}
	weights := 0
	for i := range nodes {
		weights += nodes[i].Weight
	}
	p.ring = make([]vnode, 0, vnodes*weights)
	for i, n := range nodes {
		zones[n.Zone] = true
		tokens := n.ID
		if n.Replaces != "" {
			tokens = n.Replaces
		}
		for v := range vnodes * n.Weight {
			p.ring = append(p.ring, vnode{tokenOf(tokens, v), int32(i)})
		}
	}
	slices.SortFunc(p.ring, func(a, b vnode) int {
		if a.token != b.token {
			return cmp.Compare(a.token, b.token)
		}
		return cmp.Compare(a.node, b.node)
	})
	p.zones, p.n = len(zones), min(replicas, len(nodes))
	p.listOf = make([]uint16, object.Slots)
	if p.n > 0 {
		p.assign()
	}
	return p
}

// assign gives each slot its list of primaries.
func (p *placement) assign() {
	w, start, list := newWalker(p), 0, uint16(0)
	known := map[string]uint16{}
	var name []byte
	for slot := range object.Slot(object.Slots) {
		before := start
		for start < len(p.ring) && p.ring[start].token < positionOf(slot) {
			start++
		}
		if slot == 0 || start != before {
			primaries, ok := w.walk(start, p.n), false
			name = name[:0]
			for _, node := range primaries {
				name = binary.AppendUvarint(name, uint64(node))
			}
			list, ok = known[string(name)]
			if !ok {
				list = uint16(len(known))
				known[string(name)] = list
				for _, node := range primaries {
					p.lists = append(p.lists, p.nodes[node].ID)
				}
			}
		}
		p.listOf[slot] = list
	}
}

// tokenOf is a hash, so a node's tokens are the same in every ring: adding a node moves only
// what the new node takes.
func tokenOf(id NodeID, v int) Token {
	return Token(xxh3.HashStringSeed(string(id), uint64(v)+1))
}

// positionOf spreads the slots evenly over the circle.
func positionOf(slot object.Slot) Token { return Token(slot) << (64 - 14) }

func (p *placement) primaries(slot object.Slot) []NodeID {
	from := int(p.listOf[slot]) * p.n
	return p.lists[from : from+p.n : from+p.n]
}

// walk returns the first count nodes of the slot's preference list.
func (p *placement) walk(slot object.Slot, count int) []NodeID {
	start, _ := slices.BinarySearchFunc(p.ring, positionOf(slot),
		func(v vnode, at Token) int { return cmp.Compare(v.token, at) })
	w := newWalker(p)
	out := make([]NodeID, 0, min(count, len(p.nodes)))
	for _, node := range w.walk(start, count) {
		out = append(out, p.nodes[node].ID)
	}
	return out
}
