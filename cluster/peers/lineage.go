package peers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
)

// A store that is put back to an old copy of its disk answers as if it were whole, and brings back what was removed since, for
// nobody remembers the removal. It cannot notice itself, but its peers can: each node asks the others how far their stores have
// come, and tells them what they said last, before anything else on a new connection. A node that has said more than its
// store knows of stops; its store is set aside at the next start, and it is filled again like a lost one.
//
// What was said is kept in memory only. When a whole cluster is put back to copies, of different moments even, nobody
// remembers anything, and the replicas are joined to what they have together.

// lineagePause is how often that is asked, for each peer there is; at most every second. By the default timeouts tombstones stay for
// longer than it takes to know that a copy of a disk is older.
const lineagePause = 20 * time.Millisecond

// lineages are what peers have said of their stores.
type lineages struct {
	begun time.Time  // when this node started
	mu    sync.Mutex // guards seen
	seen  map[ring.NodeID]sighting
}

// sighting is what a store said, and when.
type sighting struct {
	engine.Lineage
	at time.Time // when it was asked, for its answer may have waited
}

// of is what a peer's store said last, and how long ago.
func (l *lineages) of(id ring.NodeID) (engine.Lineage, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.seen[id]
	return s.Lineage, time.Since(s.at)
}

// putBack reports whether this node's store is older than what it has said so long ago. What was said while this process ran was said by
// another one, of a copy of the store.
func (l *lineages) putBack(own, seen engine.Lineage, ago time.Duration) bool {
	return own.PutBack(seen) && ago >= time.Since(l.begun)
}

func (l *lineages) note(id ring.NodeID, said engine.Lineage, asked time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[ring.NodeID]sighting{}
	}
	l.seen[id] = sighting{said, asked}
}

// WatchLineages asks all peers how far their stores have come, again and again until the node stops.
func (g *Guard) WatchLineages() {
	for g.peers.Sleep(max(time.Second, lineagePause*time.Duration(len(g.peers.Ring().Nodes())))) {
		for _, node := range g.peers.Ring().Nodes() {
			if node.ID != g.peers.Self && g.peers.Up(string(node.ID)) {
				g.AskLineage(node.ID)
			}
		}
	}
}

// AskLineage asks a peer. It does not wait.
func (g *Guard) AskLineage(id ring.NodeID) {
	seen, ago := g.lineages.of(id)
	asked, question := time.Now(), appendLineage(binary.BigEndian.AppendUint64(nil, uint64(ago)), seen)
	g.peers.Call(string(id), KindLineage, question, 0, func(r transport.Reply) {
		if r.Err != nil || r.Status != coordinator.StatusOK {
			return
		}
		if said, err := takeLineage(r.Payload); err == nil {
			g.lineages.note(id, said, asked)
		}
	})
}

// errPutBack says that this node's store is an old one.
var errPutBack = errors.New("the store was put back to an old copy")

// ServeLineage answers with how far this node's store has come, or stops the node when it was further once.
func (g *Guard) ServeLineage(request *transport.Request) {
	own := g.store.Lineage()
	seen, ago, err := takeSighting(request.Payload)
	switch {
	case err != nil:
		request.Respond(coordinator.StatusRefused)
		return
	case g.lineages.putBack(own, seen, ago):
		g.store.Condemn(fmt.Errorf("%w: it knows of nothing after %s, and node %s has seen it at %s. It is set aside at the next start, "+
			"and the other nodes fill this one again. To put back the copies of all nodes, stop all of them first",
			errPutBack, wallTime(own.Found), request.From, wallTime(seen.Ceiling)))
		request.Respond(coordinator.StatusRefused) // what was seen is to be remembered
		return
	}
	request.Respond(coordinator.StatusOK, appendLineage(nil, own))
}

func wallTime(t causal.Time) string { return t.Wall().UTC().Format(time.RFC3339) }

func appendLineage(b []byte, l engine.Lineage) []byte {
	for _, x := range []uint64{uint64(l.Node), uint64(l.Run), uint64(l.Found), uint64(l.Ceiling)} {
		b = binary.BigEndian.AppendUint64(b, x)
	}
	return b
}

// takeSighting reads how long ago a store has said what.
func takeSighting(b []byte) (seen engine.Lineage, ago time.Duration, err error) {
	if len(b) < 8 {
		return seen, 0, coordinator.ErrMalformed
	}
	seen, err = takeLineage(b[8:])
	return seen, time.Duration(binary.BigEndian.Uint64(b)), err
}

func takeLineage(b []byte) (l engine.Lineage, err error) {
	if len(b) != 32 {
		return l, coordinator.ErrMalformed
	}
	at := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	return engine.Lineage{
		Node: causal.Node(at(0)), Run: engine.SyncMark(at(1)), Found: causal.Time(at(2)), Ceiling: causal.Time(at(3)),
	}, nil
}
