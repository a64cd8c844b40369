package connection

import (
	"math/rand/v2"
	"sync"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/tracking"
)

// caches is which clients keep what they have read. A read is noted before it runs: what changes the key afterwards is
// told behind the reply, for messages wait while a batch runs.
type caches struct {
	mu    sync.Mutex // guards the rest. It is not held while anything is pushed.
	table tracking.Table
	own   authors

	relays relays // has a lock of its own
}

// beginTracking has a client told of changes.
func (h *Sessions) beginTracking(s *frontend.Session, c *tracking.Client, m tracking.Mode, prefixes []string) {
	t := &h.Caches
	t.mu.Lock()
	defer t.mu.Unlock()
	t.table.Begin(c, m, prefixes)
	s.Update(func() { s.Tracking = frontend.Tracking{On: true, Broadcast: m.Broadcast, Redirect: m.Redirect} })
	h.Cluster.Changes().Follow(true)
}

// endTracking ends that.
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

// AuthorOf is what changes are marked with that a client makes; 0 when nobody needs to know.
func (h *Sessions) AuthorOf(s *frontend.Session) uint64 {
	if c := tracked(s); c != nil && c.NoLoop {
		return h.Caches.own.mark(c.ID)
	}
	return 0
}

// TrackReads notes what a command is about to read for a client that is told of changes.
func (h *Sessions) TrackReads(s *frontend.Session, spec *command.Spec, args [][]byte) {
	c := tracked(s)
	if c.Broadcast || spec.Inner != nil || spec.Name == "multi" || s.Multi && !spec.RunsInMulti() ||
		spec.Parent != nil && spec.Parent.Name == "client" {
		return // another command speaks for it, or CLIENT CACHING for the next
	}
	t := &h.Caches
	t.mu.Lock()
	var unheard []string
	if c.Reads = c.Counts() && t.table.Has(c); c.Reads {
		if spec.FullName() == "exec" {
			for _, queued := range s.Transaction.Commands {
				unheard = h.note(c, h.Table().Find(queued), queued, unheard)
			}
		} else {
			unheard = h.note(c, spec, args, unheard)
		}
	}
	c.Announced = false
	out := h.surplus(c, unheard)
	t.mu.Unlock()
	h.push(out)
}

// ReadsWithin is reads for a command that runs as part of another, or again after it has waited.
func (h *Sessions) ReadsWithin(s *frontend.Session, spec *command.Spec, args [][]byte) {
	c, t := tracked(s), &h.Caches
	t.mu.Lock()
	if !c.Reads || !t.table.Has(c) {
		t.mu.Unlock()
		return
	}
	out := h.surplus(c, h.note(c, spec, args, nil))
	t.mu.Unlock()
	h.push(out)
}

// ReadAfterWait follows a read that ended a wait. Until then messages go ahead of the reply: what has changed meanwhile
// is told again, behind it.
func (h *Sessions) ReadAfterWait(s *frontend.Session, spec *command.Spec, args [][]byte) {
	c, t := tracked(s), &h.Caches
	var out pushes
	t.mu.Lock()
	if c.Reads && t.table.Has(c) && spec.Flags&command.ReadOnly != 0 {
		for _, i := range spec.Places(args) {
			if !t.table.Keeps(c, args[i]) {
				out.add([]*tracking.Client{c}, string(args[i]))
			}
		}
	}
	t.mu.Unlock()
	h.push(out)
}

// surplus is what clients are told after a read: to forget keys when too many are remembered, and the reader those that
// are unheard. mu is held.
func (h *Sessions) surplus(c *tracking.Client, unheard []string) (out pushes) {
	for most := h.Settings().TrackingTableMaxKeys; most > 0; {
		key, some := h.Caches.table.Surplus(most)
		if !some {
			break
		}
		out.add(h.Caches.table.Changed(key, 0), key)
	}
	for _, key := range unheard {
		out.add([]*tracking.Client{c}, key)
	}
	return out
}

// note notes the keys of a command; those of a script are noted when its commands run. Those whose changes may not be
// heard of are added to unheard: the client cannot keep them. mu is held.
func (h *Sessions) note(c *tracking.Client, spec *command.Spec, args [][]byte, unheard []string) []string {
	if spec.Flags&command.ReadOnly == 0 || spec.Category&command.CatScripting != 0 || !spec.OnKeys() {
		return unheard
	}
	for _, i := range spec.Places(args) {
		h.Caches.table.Read(c, args[i])
		if !h.Cluster.HearsOf(object.SlotOf(args[i])) {
			unheard = append(unheard, string(args[i]))
		}
	}
	return unheard
}

// authors tell which client of this process has changed a key, for those that do not want to hear of what they do
// themselves. Only the coordinator's store knows whose doing a change is; the others tell of it by the same digest.
type authors struct {
	base   uint64 // tells this process's clients from others
	recent [2]map[keyState]uint64
}

// keyState is a key as some change has left it.
type keyState struct {
	key    string
	digest uint64
}

// keptAuthors is how many changes are remembered, at least.
const keptAuthors = 4 << 10

func newAuthors() authors { return authors{base: rand.Uint64() | 1<<63} }

func (a *authors) mark(id uint64) uint64 { return a.base + id }

// of is the client that has made a change; 0 for none of this process. A key that the store has forgotten has no
// digest: others may have had it forgotten earlier, and no other node tells of it.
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

// Counts are the numbers that INFO shows.
func (t *caches) Counts() (n trackedCounts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n.Clients, n.Keys, n.Items, n.Prefixes = t.table.Clients(), t.table.Keys(), t.table.Items(), t.table.Prefixes()
	return n
}

// trackedCounts are how many clients are told of changes, and of what.
type trackedCounts struct{ Clients, Keys, Items, Prefixes int }
