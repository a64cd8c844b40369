package connection

import (
	"math/rand/v2"
	"sync"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// caches records which clients cache which keys. A read is recorded before it runs. The invalidation for a later change
// follows the read's reply, because pushes are held back while a batch runs.
type caches struct {
	mu    sync.Mutex // guards table and own; not held while pushing
	table trackingTable
	own   authors

	relays relays // has its own lock
}

// beginTracking enables invalidations for a client.
func (h *Sessions) beginTracking(s *frontend.Session, c *trackingClient, m trackingMode, prefixes []string) {
	t := &h.Caches
	t.mu.Lock()
	defer t.mu.Unlock()
	t.table.Begin(c, m, prefixes)
	s.Update(func() { s.Tracking = frontend.Tracking{On: true, Broadcast: m.Broadcast, Redirect: m.Redirect} })
	h.Cluster.Changes().Follow(true)
}

// endTracking disables invalidations for a client.
func (h *Sessions) endTracking(s *frontend.Session) {
	c := tracked(s)
	if c == nil {
		return
	}
	t := &h.Caches
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.table.Has(c) {
		return
	}
	t.table.End(c)
	s.Update(func() { s.Tracking = frontend.Tracking{} })
	h.Cluster.Changes().Follow(t.table.Clients() > 0)
}

// AuthorOf returns the tag to attach to a client's changes, or 0 unless the client uses NOLOOP.
func (h *Sessions) AuthorOf(s *frontend.Session) uint64 {
	if c := tracked(s); c != nil && c.NoLoop {
		return h.Caches.own.tag(c.ID)
	}
	return 0
}

// BeginCommand is called for each command of a tracking client, before it runs or is rejected. spec is nil for an
// unknown command. As in Redis, CLIENT CACHING lasts to the end of the next command other than CLIENT, or to the end of
// the transaction.
func (h *Sessions) BeginCommand(s *frontend.Session, spec *command.Spec) {
	c := tracked(s)
	c.Announced = c.Announced && (c.AfterClient || s.Multi)
	c.AfterClient = isClientCommand(spec)
}

func isClientCommand(spec *command.Spec) bool {
	return spec != nil && spec.Parent != nil && spec.Parent.Name == "client"
}

// TrackReads is BeginCommand for an accepted command. It also records the keys that the command is about to read.
func (h *Sessions) TrackReads(s *frontend.Session, spec *command.Spec, args [][]byte) {
	if spec.Inner != nil {
		return // its inner command takes its place
	}
	h.BeginCommand(s, spec)
	c, t := tracked(s), &h.Caches
	if !c.TracksReads() || (s.Multi && !spec.RunsInMulti()) {
		return
	}
	if spec.FullName() != "exec" {
		h.ReadsWithin(s, spec, args)
		return
	}
	// The queued commands may run on another node. With a CLIENT among them, which can change what is tracked, they run
	// here, and ReadsWithin records the rest.
	var untrackable []string
	t.mu.Lock()
	for _, queued := range s.Transaction.Commands {
		spec := h.Table().Find(queued)
		if !t.table.Has(c) || isClientCommand(spec) {
			break
		}
		untrackable = h.recordKeys(c, spec, queued, untrackable)
	}
	out := h.invalidationsAfterRead(c, untrackable)
	t.mu.Unlock()
	h.push(out)
}

// Untracked reports whether neither a client's current command nor the next has its reads recorded.
func (h *Sessions) Untracked(s *frontend.Session) bool {
	c := tracked(s)
	if c == nil {
		return true
	}
	t := &h.Caches
	t.mu.Lock()
	defer t.mu.Unlock()
	return c.Broadcast || !t.table.Has(c) || (c.OptIn && !c.Announced)
}

// ReadsWithin records the keys that a command is about to read, also inside another or again after blocking.
func (h *Sessions) ReadsWithin(s *frontend.Session, spec *command.Spec, args [][]byte) {
	c, t := tracked(s), &h.Caches
	t.mu.Lock()
	if !c.TracksReads() || !t.table.Has(c) {
		t.mu.Unlock()
		return
	}
	out := h.invalidationsAfterRead(c, h.recordKeys(c, spec, args, nil))
	t.mu.Unlock()
	h.push(out)
}

// RunsElsewhere invalidates the declared keys of forwarded scripts after their reply.
func (h *Sessions) RunsElsewhere(s *frontend.Session, commands [][][]byte) {
	if h.Untracked(s) {
		return
	}
	var out pushes
	h.Caches.mu.Lock()
	for _, args := range commands {
		if spec := h.Table().Find(args); spec.IsScript {
			for _, i := range spec.KeyPositions(args) {
				out.add([]*trackingClient{tracked(s)}, string(args[i]))
			}
		}
	}
	h.Caches.mu.Unlock()
	h.push(out)
}

// ReadAfterWait is called after the read that unblocks a client. Invalidations sent while it was blocked precede the
// reply, so keys that changed meanwhile are invalidated again after it.
func (h *Sessions) ReadAfterWait(s *frontend.Session, spec *command.Spec, args [][]byte) {
	c, t := tracked(s), &h.Caches
	var out pushes
	t.mu.Lock()
	if c.TracksReads() && t.table.Has(c) && spec.Flags&command.ReadOnly != 0 {
		for _, i := range spec.KeyPositions(args) {
			if !t.table.Tracks(c, args[i]) {
				out.add([]*trackingClient{c}, string(args[i]))
			}
		}
	}
	t.mu.Unlock()
	h.push(out)
}

// invalidationsAfterRead returns the invalidations that a read causes: for keys evicted because the table is over its
// limit, and to the reader for its untrackable keys. mu must be held.
func (h *Sessions) invalidationsAfterRead(c *trackingClient, untrackable []string) (out pushes) {
	for most := h.Settings().TrackingTableMaxKeys; most > 0; {
		key, some := h.Caches.table.Surplus(most)
		if !some {
			break
		}
		out.add(h.Caches.table.Changed(key, 0), key)
	}
	for _, key := range untrackable {
		out.add([]*trackingClient{c}, key)
	}
	return out
}

// recordKeys records the keys that a command reads; a script's keys are recorded as its commands run. Keys whose
// changes this node might miss are appended to untrackable: the client must not cache them. mu must be held.
func (h *Sessions) recordKeys(c *trackingClient, spec *command.Spec, args [][]byte, untrackable []string) []string {
	if spec.Flags&command.ReadOnly == 0 || spec.Category&command.CatScripting != 0 || !spec.OnKeys() {
		return untrackable
	}
	for _, i := range spec.KeyPositions(args) {
		h.Caches.table.Read(c, args[i])
		if !h.Cluster.TracksWrites(object.SlotOf(args[i])) || h.Cluster.Regions().LivesElsewhere(args[i]) {
			untrackable = append(untrackable, string(args[i]))
		}
	}
	return untrackable
}

// authors identifies the local client that changed a key, for NOLOOP. Only the coordinator's store knows a change's
// author; other replicas report the same change with the same digest.
type authors struct {
	base   uint64 // distinguishes this process's clients from those of other nodes
	recent [2]map[keyState]uint64
}

// keyState identifies the state of a key after a change.
type keyState struct {
	key    string
	digest uint64
}

// keptAuthors is the minimum number of recent changes whose author is remembered.
const keptAuthors = 4 << 10

func newAuthors() authors { return authors{base: rand.Uint64() | 1<<63} }

func (a *authors) tag(id uint64) uint64 { return a.base + id }

// of returns the local client that made a change, or 0 if there is none. A key that the store has removed has no
// digest, so it is never matched by digest: an earlier removal may have had another author, and no other node reports
// it.
func (a *authors) of(key string, digest, by uint64, known func(id uint64) bool) uint64 {
	state := keyState{key, digest}
	if by == 0 {
		if digest == 0 {
			return 0
		}
		for _, recent := range a.recent {
			if id := recent[state]; id != 0 {
				return id
			}
		}
		return 0
	}
	id := by - a.base
	if !known(id) {
		return 0
	}
	if len(a.recent[0]) >= keptAuthors || a.recent[0] == nil {
		a.recent = [2]map[keyState]uint64{{}, a.recent[0]}
	}
	a.recent[0][state] = id
	return id
}

// Counts returns the tracking statistics for INFO.
func (t *caches) Counts() (n trackedCounts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n.Clients, n.Keys, n.Items, n.Prefixes = t.table.Clients(), t.table.Keys(), t.table.Items(), t.table.Prefixes()
	return n
}

// trackedCounts holds the sizes of the tracking table.
type trackedCounts struct{ Clients, Keys, Items, Prefixes int }
