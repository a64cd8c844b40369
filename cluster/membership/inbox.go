package membership

import (
	"context"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/cluster/ring"
)

// maxWaiting bounds the queue of received broadcasts. A later push/pull recovers those that are dropped.
const maxWaiting = 4096

// inbox queues received broadcasts. Applying one writes to disk, and memberlist processes no other messages while it is
// in NotifyMsg. Without the queue a slow disk would delay refutations, and live nodes would be declared dead.
type inbox struct {
	mu      sync.Mutex // guards waiting
	waiting [][]byte
	ready   chan struct{} // signals that waiting is not empty
}

func (i *inbox) add(b []byte) {
	i.mu.Lock()
	if len(i.waiting) < maxWaiting {
		i.waiting = append(i.waiting, b)
	}
	i.mu.Unlock()
	select {
	case i.ready <- struct{}{}:
	default:
	}
}

func (i *inbox) drain() [][]byte {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := i.waiting
	i.waiting = nil
	return all
}

// applyBroadcasts applies broadcasts as they arrive. Those that arrive during a save are saved together.
func (m *Membership) applyBroadcasts(ctx context.Context) {
	for {
		select {
		case <-m.inbox.ready:
		case <-ctx.Done():
			return
		}
		for _, e := range m.coalesce(m.inbox.drain()) {
			if err := m.apply(&e); err != nil {
				m.options.Logger.Debug("gossip was refused", "error", err)
			}
		}
	}
}

// isPremature reports whether a message is the broadcast of one member, while this node knows none. It must learn of
// all together, or its ring would be that of a smaller cluster, perhaps of itself alone. Messages with several records
// are the whole state of their sender.
func (m *Membership) isPremature(e *encoded) bool {
	holdsSlots := func(r Record) bool { return r.State != ring.Joining || r.Phase != ring.Filling }
	if len(e.Records) != 1 || !holdsSlots(e.Records[0]) {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.known.records {
		if holdsSlots(r) {
			return false
		}
	}
	return true
}

// coalesce decodes broadcasts, drops premature ones, and combines consecutive ones from the same cluster.
func (m *Membership) coalesce(all [][]byte) (out []encoded) {
	for _, b := range all {
		e, err := decode(b)
		if err != nil {
			m.options.Logger.Warn("gossip was not understood", "error", err)
			continue
		}
		if m.isPremature(&e) {
			m.pullRecords()
			continue
		}
		if len(out) == 0 || out[len(out)-1].Cluster != e.Cluster {
			out = append(out, e)
			continue
		}
		last := &out[len(out)-1]
		last.Records = slices.Concat(last.Records, e.Records)
		if e.Databases != nil && (last.Databases == nil || e.Databases.newer(last.Databases)) {
			last.Databases = e.Databases
		}
	}
	return out
}
