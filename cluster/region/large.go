package region

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// The copy of a large object can take longer than the other region's journal keeps its records. A stream that waited
// would miss changes of the key, and copy it again. So it goes on, and those changes are buffered until the copy ends.

const (
	// copyWait is how long the stream waits for a copy. That saves a scan if the copy ends in time.
	copyWait = 5 * time.Second
	// maxBuffered bounds the bytes that are buffered for one key. Beyond that it is copied again.
	maxBuffered = 64 << 20
)

// copyBuffers holds the changes of the keys that are being copied.
type copyBuffers struct {
	mu   sync.Mutex
	keys map[object.Key]*copyBuffer
}

type copyBuffer struct {
	records []journal.Record
	bytes   int
}

// begin starts to divert a key's changes, and reports false if that has already begun.
func (c *copyBuffers) begin(key object.Key) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys[key] != nil {
		return false
	}
	if c.keys == nil {
		c.keys = map[object.Key]*copyBuffer{}
	}
	c.keys[key] = &copyBuffer{}
	return true
}

// divert moves the changes of keys that are being copied out of records, and reports whether there were any.
func (c *copyBuffers) divert(records []journal.Record) (diverted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := 0; i < len(records) && len(c.keys) > 0; i++ {
		r := &records[i]
		r.Changes = slices.DeleteFunc(r.Changes, func(change journal.Change) bool {
			b := c.keys[change.Key]
			if b != nil && b.bytes < maxBuffered {
				change.Key.Name, change.Encoding = strings.Clone(change.Key.Name), bytes.Clone(change.Encoding)
				b.records = append(b.records, journal.Record{
					Time: r.Time, Kind: r.Kind, Changes: []journal.Change{change},
				})
				b.bytes += len(change.Encoding)
			}
			diverted = diverted || b != nil
			return b != nil
		})
	}
	return diverted
}

// take returns the buffered changes of a key. If there are none, later ones are not diverted.
func (c *copyBuffers) take(key object.Key) []journal.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	records := c.keys[key].records
	c.keys[key] = &copyBuffer{}
	if len(records) == 0 {
		delete(c.keys, key)
	}
	return records
}

// copyBesideStream is copyLarge for the stream. It returns Partial if the copy goes on.
func (s *source) copyBesideStream(l largeCopy) Coverage {
	if !s.copying.begin(l.Key) {
		return Partial
	}
	copied, ended := Partial, make(chan struct{})
	s.o.Peers.Go(func() {
		defer close(ended)
		copied = s.copyLarge(l)
		for records := s.copying.take(l.Key); len(records) > 0; records = s.copying.take(l.Key) {
			scanned := s.current().Complete.Mark.Time // replicas refuse older records
			records = slices.DeleteFunc(records, func(r journal.Record) bool { return r.Time <= scanned })
			_, _ = s.apply(s.o.Peers.Context(), records, Partial, nil) // no watermark counts on them
		}
	})
	if p := s.current(); p.Acknowledged.stalled() {
		return Partial // a scan is due anyway
	}
	select {
	case <-ended:
		return copied
	case <-time.After(copyWait):
		return Partial
	}
}

// copyLarge has one primary copy an object from the other region, and the others from that primary.
func (s *source) copyLarge(l largeCopy) Coverage {
	table, from := s.o.Peers.Ring(), s.id+"/"+string(l.Holder)
	var have []ring.NodeID
	for _, node := range replicasOf(table, l.Key.Slot()) {
		a, err := s.ask(node, question{Op: opCopy, Source: from, body: encodeKeys(l.Key)})
		if err == nil && a.Ring == table.Version() {
			have, from = append(have, node), string(node)
		}
	}
	if s.topology.Load().archived {
		s.o.Journal.Add(journal.Omitted, []journal.Change{{Key: l.Key}})
	}
	return s.coverageOf(table, l.Key.Slot(), func(id ring.NodeID) bool { return slices.Contains(have, id) })
}

// Call is Peers.Call for the copying of large objects. It also reaches the nodes of other regions, as "region/node".
func (s *Service) Call(id string, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply)) {
	region, node, _ := strings.Cut(id, "/")
	to, remote := s.topology.Load().other(region)
	if !remote || node == "" {
		s.o.Peers.Call(id, kind, payload, timeout, done)
		return
	}
	s.o.Peers.Go(func() {
		m, err := s.call(s.o.Peers.Context(), to, request{Method: methodCopy, Node: node, Body: payload})
		done(transport.Reply{Payload: m.Body, Err: err})
	})
}

func (s *Service) passCopy(holder ring.NodeID, request []byte) ([]byte, error) {
	if holder == s.o.Peers.Self {
		return s.o.ServeCopy(holder, request)
	}
	return s.o.Peers.Request(holder, peers.KindCopies, request, 5*s.timeout())
}
