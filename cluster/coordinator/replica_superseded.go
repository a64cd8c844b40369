package coordinator

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A store that promises to reject the earlier attempts of a write tells the other primaries of its keys, since one of
// them may hold such an attempt. Like a hint, that message is kept until it is acknowledged, and on disk while its
// receiver is down. replica_orphans.go has the receiver's part.

// supersededKeys holds the keys that each peer has yet to acknowledge.
type supersededKeys struct {
	mu    sync.Mutex // guards the fields below
	of    map[ring.NodeID]*pendingKeys
	notes uint64
}

// pendingKeys is the keys for one peer.
type pendingKeys struct {
	keys  map[object.Key]uint64 // the value of notes when each was last added
	bytes int
	since time.Time // when the oldest was added; zero if that was before a restart
	// changed means that the keys differ from those on disk, and saved that there are any.
	changed, saved bool
}

const (
	// maxSupersededBytes bounds the keys for a peer. The earliest stay: they were in flight when it was lost.
	maxSupersededBytes = 4 << 20
	// supersededPerMessage is the number of keys in one message.
	supersededPerMessage = 500
	// metaSuperseded precedes a peer's id. It is part of the storage format.
	metaSuperseded = "superseded/"
)

func sizeOfKey(key object.Key) int { return len(key.Name) + 16 }

// add adds a key for a peer, and reports whether the peer is new.
func (s *supersededKeys) add(at peerKey, now time.Time) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of[at.peer]
	if first = p == nil; first {
		p = &pendingKeys{keys: map[object.Key]uint64{}}
		s.of[at.peer] = p
	}
	if len(p.keys) == 0 {
		p.since = now
	}
	if _, listed := p.keys[at.key]; !listed {
		if p.bytes+sizeOfKey(at.key) > maxSupersededBytes {
			return first
		}
		p.bytes, p.changed = p.bytes+sizeOfKey(at.key), true
		at.key.Name = strings.Clone(at.key.Name) // it may be a part of a larger buffer
	}
	s.notes++
	p.keys[at.key] = s.notes
	return first
}

// pending returns the keys for a peer, and a mark for remove.
func (s *supersededKeys) pending(peer ring.NodeID) (keys []object.Key, mark uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.of[peer]; p != nil {
		keys = slices.Collect(maps.Keys(p.keys))
	}
	return keys, s.notes
}

// remove removes those keys that have not been added again since the mark.
func (s *supersededKeys) remove(peer ring.NodeID, keys []object.Key, mark uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, p := 0, s.of[peer]; p != nil && i < len(keys); i++ {
		if added, listed := p.keys[keys[i]]; listed && added <= mark {
			delete(p.keys, keys[i])
			p.bytes, p.changed = p.bytes-sizeOfKey(keys[i]), true
		}
	}
}

// release forgets a peer that has no keys, in memory or on disk, and reports whether it has done so.
func (s *supersededKeys) release(peer ring.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.of[peer]; len(p.keys) > 0 || p.saved {
		return false
	}
	delete(s.of, peer)
	return true
}

// outlivesPromise reports whether a key is pending for a peer, and its promise may have been forgotten.
func (s *supersededKeys) outlivesPromise(at peerKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of[at.peer]
	return p != nil && p.keys[at.key] != 0 && time.Since(p.since) >= rememberPromises
}

// toSave returns what the disk should have for a peer, unless it has that. Keys for a connected peer are usually
// acknowledged at once, so they only replace saved ones.
func (s *supersededKeys) toSave(peer ring.NodeID, connected bool) (encoded []byte, needed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of[peer]
	if !p.changed || (connected && !p.saved) {
		return nil, false
	}
	p.changed, p.saved = false, len(p.keys) > 0
	return appendKeys(nil, slices.Collect(maps.Keys(p.keys))), true
}

func appendKeys(b []byte, keys []object.Key) []byte {
	for _, key := range keys {
		b = wire.AppendKey(b, key)
	}
	return b
}

func decodeKeys(b []byte) (keys []object.Key, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 && !r.Failed() {
		keys = append(keys, r.Key())
	}
	return keys, r.Err(ErrMalformed)
}

// loadSuperseded reads the keys that an earlier process has saved.
func (rep *replica) loadSuperseded() {
	s := &rep.superseded
	s.of = map[ring.NodeID]*pendingKeys{}
	err := rep.Store.EachMeta(metaSuperseded, func(name string, value []byte) error {
		peer := ring.NodeID(strings.TrimPrefix(name, metaSuperseded))
		s.of[peer] = &pendingKeys{keys: map[object.Key]uint64{}, saved: true}
		keys, err := decodeKeys(value)
		for _, key := range keys {
			s.add(peerKey{peer, key}, time.Time{})
		}
		return err
	})
	if err != nil {
		rep.Logger.Warn("the keys of superseded writes could not be read", "error", err)
	}
	for _, peer := range slices.Collect(maps.Keys(s.of)) {
		rep.deliverSuperseded(peer)
	}
}

// noteSuperseded lists a key for its other primaries.
func (rep *replica) noteSuperseded(key object.Key) {
	for _, peer := range rep.Ring().Primaries(key.Slot()) {
		if peer != rep.Self && rep.superseded.add(peerKey{peer, key}, time.Now()) {
			rep.deliverSuperseded(peer)
		}
	}
}

// deliverSuperseded sends or saves a peer's keys after each timeout, until none is left. The first timeout lets a peer
// that is alive resolve its attempts itself.
func (rep *replica) deliverSuperseded(peer ring.NodeID) {
	time.AfterFunc(rep.Settings().Timeout, func() {
		rep.running.do(func() {
			connected, _ := rep.Peers.Reach(string(peer))
			if connected {
				rep.sendSuperseded(peer)
			} else if !rep.anyOtherIsMember([]ring.NodeID{peer}) {
				keys, mark := rep.superseded.pending(peer)
				rep.superseded.remove(peer, keys, mark)
			}
			rep.saveSuperseded(peer, connected)
			if released := rep.superseded.release(peer); !released {
				rep.deliverSuperseded(peer)
			}
		})
	})
}

// sendSuperseded sends a peer its keys. It does not block.
func (rep *replica) sendSuperseded(peer ring.NodeID) {
	all, mark := rep.superseded.pending(peer)
	if rep.speaksV4(peer) { // it has got no request ids
		rep.superseded.remove(peer, all, mark)
		return
	}
	for keys := range slices.Chunk(all, supersededPerMessage) {
		m := message{b: appendKeys(nil, keys)}
		rep.Peers.CallParts(string(peer), KindSuperseded, 0, m.parts(nil), rep.Settings().Timeout,
			func(reply transport.Reply) {
				if reply.Err == nil && reply.Status == StatusOK {
					rep.superseded.remove(peer, keys, mark)
				}
			})
	}
}

// saveSuperseded brings the disk up to date for a peer.
func (rep *replica) saveSuperseded(peer ring.NodeID, connected bool) {
	var err error
	switch encoded, needed := rep.superseded.toSave(peer, connected); {
	case !needed:
	case len(encoded) == 0:
		err = rep.Store.ChangeMeta(nil, []string{metaSuperseded + string(peer)})
	default:
		err = rep.Store.SaveMeta(metaSuperseded+string(peer), encoded)
	}
	if err != nil {
		rep.Logger.Warn("the keys of superseded writes could not be saved", "error", err)
	}
}
