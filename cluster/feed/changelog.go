package feed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/changelog"
)

const (
	// changeLogLease is how long a node keeps its log for a cursor that does not poll.
	changeLogLease = 30 * time.Second
	// maxLogResponseBytes is the approximate size limit of a response. A single record may exceed it.
	maxLogResponseBytes = 1 << 20
)

// ChangeLogOptions configures a ChangeLog.
type ChangeLogOptions struct {
	Self ring.NodeID
	Log  *changelog.Log
	// Describe derives the effects of writes. Without it no cursor can be opened.
	Describe changelog.Describer
	// AwaitWrites, if set, waits a moment for the writes that have begun here. An ordered write is logged after its
	// vote, when other stores may already have logged its merge, and a cursor expects it by the next round.
	AwaitWrites func()
	// Nodes returns the reachable nodes, including this one, in a fixed order.
	Nodes func() []ring.NodeID
	// Request sends a request to another node's Serve. The error is ErrOldNode if that node has no change log.
	Request func(id ring.NodeID, request []byte) (response []byte, err error)
}

// ChangeLog serves one node's change log, and opens cursors over the logs of all reachable nodes, to feed Redis
// replicas. It is safe for concurrent use.
//
// A [Cursor] polls every node once per round. A node keeps its log enabled while any cursor has polled it recently, and
// trims what all have read. Each poll also carries the state of the cursor's replica, so every node knows all Redis
// replicas of the cluster.
//
// WAIT uses barriers. A node numbers its barriers and reports the latest in its responses. Once the replica has
// acknowledged everything that was in any log at that time, the cursor reports the number back.
//
// A cursor ends with ErrLost when a node comes or goes, or has dropped records that the cursor had not read.
type ChangeLog struct {
	o ChangeLogOptions

	mu       sync.Mutex            // guards the fields below
	readers  map[uint64]*logReader // by cursor
	barrier  uint64                // the latest
	progress chan struct{}         // closed and replaced when a replica confirms a barrier
}

// logReader is a node's state for one cursor on its log.
type logReader struct {
	node   ring.NodeID
	last   logRequest
	expiry *time.Timer
}

// NewChangeLog returns a ChangeLog whose log is disabled.
func NewChangeLog(o ChangeLogOptions) *ChangeLog {
	return &ChangeLog{o: o, readers: map[uint64]*logReader{}, progress: make(chan struct{})}
}

// Serve handles a poll.
func (s *ChangeLog) Serve(from ring.NodeID, payload []byte) ([]byte, error) {
	var q logRequest
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, fmt.Errorf("poll of the change log: %w", err)
	}
	if s.o.AwaitWrites != nil && !q.Continues {
		s.o.AwaitWrites()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Close {
		s.remove(q.Cursor)
		return nil, nil
	}
	if q.Open && s.o.Describe != nil {
		s.add(from, q.Cursor)
		q.Position = s.o.Log.End()
	}
	r := s.readers[q.Cursor]
	if r == nil {
		return nil, nil
	}
	if q.Confirmed != r.last.Confirmed {
		close(s.progress)
		s.progress = make(chan struct{})
	}
	r.last = q
	r.expiry.Reset(changeLogLease)
	s.trim()
	end := s.o.Log.End()
	records, ok := s.o.Log.Read(q.Position, maxLogResponseBytes)
	if !ok {
		return nil, nil
	}
	return encodeLogResponse(q.Position+uint64(len(records)), end, s.barrier, records), nil
}

// add, remove and trim need mu.
func (s *ChangeLog) add(from ring.NodeID, cursor uint64) {
	s.remove(cursor)
	s.o.Log.Start(s.o.Describe)
	s.readers[cursor] = &logReader{node: from, expiry: time.AfterFunc(changeLogLease, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.remove(cursor)
	})}
}

func (s *ChangeLog) remove(cursor uint64) {
	if r := s.readers[cursor]; r != nil {
		r.expiry.Stop()
		delete(s.readers, cursor)
	}
	if len(s.readers) == 0 {
		s.o.Log.Stop()
	}
}

func (s *ChangeLog) trim() {
	read := uint64(math.MaxUint64)
	for _, r := range s.readers {
		read = min(read, r.last.Position)
	}
	s.o.Log.Trim(read)
}

// connected returns the latest poll of each replica that is connected to a reachable node.
func (s *ChangeLog) connected() (polls []logRequest, progress <-chan struct{}) {
	nodes := s.o.Nodes()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.readers {
		if r.last.Replica != nil && slices.Contains(nodes, r.node) {
			polls = append(polls, r.last)
		}
	}
	return polls, s.progress
}

// Replicas are the Redis replicas of the cluster, by address.
func (s *ChangeLog) Replicas() (all []Replica) {
	polls, _ := s.connected()
	for _, q := range polls {
		all = append(all, *q.Replica)
	}
	slices.SortFunc(all, func(a, b Replica) int { return cmp.Or(cmp.Compare(a.Host, b.Host), a.Port-b.Port) })
	return all
}

// Peers returns the number of other nodes that are reachable.
func (s *ChangeLog) Peers() int { return len(s.o.Nodes()) - 1 }

// Barrier returns the number of a new barrier, which follows all writes that any node has acknowledged so far.
func (s *ChangeLog) Barrier() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.barrier++
	return s.barrier
}

// Progress counts Redis replicas.
type Progress struct {
	// Online have their snapshot. Acked of them have passed a barrier, and Synced have it in their append-only file.
	Online, Acked, Synced int
	// Changed is closed when more may have.
	Changed <-chan struct{}
}

// Progress reports how many replicas have passed a barrier of this node.
func (s *ChangeLog) Progress(barrier uint64) Progress {
	polls, changed := s.connected()
	p := Progress{Changed: changed}
	for _, q := range polls {
		if !q.Replica.Online {
			continue
		}
		p.Online++
		if q.Acked >= barrier {
			p.Acked++
		}
		if q.Synced >= barrier {
			p.Synced++
		}
	}
	return p
}
