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
	// answerBytes is about the size of the longest answer. One record may exceed it.
	answerBytes = 1 << 20
)

// ChangeLogOptions are the parts of a Service.
type ChangeLogOptions struct {
	Self ring.NodeID
	Log  *changelog.Log
	// Describe makes the effects of writes. Without it no cursor can be opened.
	Describe changelog.Describer
	// Nodes are the nodes that can be reached, this one included, in a fixed order.
	Nodes func() []ring.NodeID
	// Ask has another node Serve a request. The error is ErrOldNode if that node has no change log.
	Ask func(id ring.NodeID, request []byte) (answer []byte, err error)
}

// ChangeLog serves the change log of one node, and opens cursors. Its methods may be called from any goroutine.
type ChangeLog struct {
	o ChangeLogOptions

	mu       sync.Mutex         // guards the rest
	readers  map[uint64]*reader // by cursor
	barrier  uint64             // the latest
	progress chan struct{}      // closed and replaced when a replica confirms a barrier
}

// reader is what a node knows of a cursor on its log.
type reader struct {
	node   ring.NodeID
	last   request
	expiry *time.Timer
}

// NewChangeLog returns a Service whose log is off.
func NewChangeLog(o ChangeLogOptions) *ChangeLog {
	return &ChangeLog{o: o, readers: map[uint64]*reader{}, progress: make(chan struct{})}
}

// Serve answers a poll. It does not wait.
func (s *ChangeLog) Serve(from ring.NodeID, payload []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, fmt.Errorf("poll of the change log: %w", err)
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
	records, ok := s.o.Log.Read(q.Position, answerBytes)
	if !ok {
		return nil, nil
	}
	return encodeAnswer(q.Position+uint64(len(records)), end, s.barrier, records), nil
}

// add, remove and trim need mu.
func (s *ChangeLog) add(from ring.NodeID, cursor uint64) {
	s.remove(cursor)
	s.o.Log.Start(s.o.Describe)
	s.readers[cursor] = &reader{node: from, expiry: time.AfterFunc(changeLogLease, func() {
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

// connected returns the latest polls for the replicas that are connected to a node that can be reached.
func (s *ChangeLog) connected() (polls []request, progress <-chan struct{}) {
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

// Barrier returns the number of a new barrier. It stands behind all writes that any node has acknowledged so far.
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

// Progress tells how many replicas have passed a barrier of this node.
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
