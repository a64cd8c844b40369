package coordinator

import (
	"encoding/binary"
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
	loaded  []ring.NodeID // the peers with saved keys
	resumed sync.Once     // starts the delivery to those peers

	mu    sync.Mutex // guards the fields below
	of    map[ring.NodeID]*pendingKeys
	notes uint64 // counts the calls of add
}

// pendingKeys is the keys for one peer.
type pendingKeys struct {
	keys     map[object.Key]uint64 // the value of notes when each was last added
	bytes    int
	promised period
	since    time.Time // when the oldest was added; zero if that was before a restart
	// reconnected means that the peer has connected since. Otherwise it has resolved its attempts if it responds.
	reconnected bool
	// changed means that the keys differ from those on disk, and saved that there are any.
	changed, saved bool
}

// period is the times of the first and the last of some promises, in Unix milliseconds.
type period struct{ first, last int64 }

func (p period) isNear(at int64, margin time.Duration) bool {
	return at+margin.Milliseconds() >= p.first && at-margin.Milliseconds() <= p.last
}

func appendPeriod(b []byte, p period) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(p.first)), uint64(p.last))
}

func readPeriod(r *wire.Reader) period { return period{int64(r.Uvarint()), int64(r.Uvarint())} }

const (
	// maxSupersededBytes bounds the keys for a peer. The earliest stay: they were in flight when it was lost.
	maxSupersededBytes = 4 << 20
	// supersededPerMessage is the number of keys in one message.
	supersededPerMessage = 500
	// metaSuperseded precedes a peer's id. It is part of the storage format.
	metaSuperseded = "superseded/"
)

func sizeOfKey(key object.Key) int { return len(key.Name) + 16 }

// add adds a key for a peer, and reports whether the peer is new. now is the store's time.
func (s *supersededKeys) add(at peerKey, now int64) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of[at.peer]
	if first = p == nil; first {
		p = &pendingKeys{keys: map[object.Key]uint64{}}
		s.of[at.peer] = p
	}
	if len(p.keys) == 0 {
		p.since, p.promised, p.reconnected = time.Now(), period{now, now}, false
	}
	if _, listed := p.keys[at.key]; !listed {
		if p.bytes+sizeOfKey(at.key) > maxSupersededBytes {
			return first
		}
		p.bytes += sizeOfKey(at.key)
		at.key.Name = strings.Clone(at.key.Name) // it may be a part of a larger buffer
	}
	s.notes++
	p.keys[at.key], p.changed = s.notes, true
	p.promised = period{min(p.promised.first, now), max(p.promised.last, now)}
	return first
}

// keyList is the keys for a peer at one moment.
type keyList struct {
	keys        []object.Key
	promised    period
	reconnected bool
	mark        uint64 // for remove
}

// pending returns the keys for a peer. connected means that it has just connected.
func (s *supersededKeys) pending(peer ring.NodeID, connected bool) keyList {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of[peer]
	if p == nil {
		return keyList{}
	}
	p.reconnected = p.reconnected || connected
	return keyList{slices.Collect(maps.Keys(p.keys)), p.promised, p.reconnected, s.notes}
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
	if p.saved {
		encoded = appendKeys(appendPeriod(nil, p.promised), slices.Collect(maps.Keys(p.keys)))
	}
	return encoded, true
}

func appendKeys(b []byte, keys []object.Key) []byte {
	for _, key := range keys {
		b = wire.AppendKey(b, key)
	}
	return b
}

func readKeys(r *wire.Reader) (keys []object.Key) {
	for r.Len() > 0 && !r.Failed() {
		keys = append(keys, r.Key())
	}
	return keys
}

// loadSuperseded reads the keys that an earlier process has saved.
func (rep *replica) loadSuperseded() {
	s := &rep.superseded
	s.of = map[ring.NodeID]*pendingKeys{}
	err := rep.Store.EachMeta(metaSuperseded, func(name string, value []byte) error {
		peer := ring.NodeID(strings.TrimPrefix(name, metaSuperseded))
		r, p := wire.NewReader(value), &pendingKeys{keys: map[object.Key]uint64{}}
		s.of[peer], s.loaded = p, append(s.loaded, peer)
		promised := readPeriod(&r)
		for _, key := range readKeys(&r) {
			s.add(peerKey{peer, key}, promised.first)
		}
		p.promised, p.since, p.saved, p.changed = promised, time.Time{}, true, false
		return r.Err(ErrMalformed)
	})
	if err != nil {
		rep.Logger.Warn("the keys of superseded writes could not be read", "error", err)
	}
}

// resumeSuperseded sends a peer that has just connected its keys. The node knows its ring by then.
func (rep *replica) resumeSuperseded(peer ring.NodeID) {
	rep.superseded.resumed.Do(func() {
		for _, loaded := range rep.superseded.loaded {
			rep.deliverSuperseded(loaded)
		}
	})
	rep.sendSuperseded(peer, rep.superseded.pending(peer, true))
}

// noteSuperseded lists a key for its other primaries.
func (rep *replica) noteSuperseded(key object.Key, now int64) {
	for _, peer := range rep.Ring().Primaries(key.Slot()) {
		if peer != rep.Self && rep.superseded.add(peerKey{peer, key}, now) {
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
				rep.sendSuperseded(peer, rep.superseded.pending(peer, false))
			} else if !rep.anyOtherIsMember([]ring.NodeID{peer}) {
				d := rep.superseded.pending(peer, false)
				rep.superseded.remove(peer, d.keys, d.mark)
			}
			rep.saveSuperseded(peer, connected)
			if released := rep.superseded.release(peer); !released {
				rep.deliverSuperseded(peer)
			}
		})
	})
}

// sendSuperseded sends a peer its keys, or only a probe if it needs none. It does not block.
func (rep *replica) sendSuperseded(peer ring.NodeID, d keyList) {
	for keys := range slices.Chunk(d.keys, supersededPerMessage) {
		var m message
		kind := KindProbe
		switch {
		case !d.reconnected || rep.speaksV4(peer): // that version gets no request ids
		case rep.Peers.Speaks(string(peer), transport.VersionPromiseTimes):
			kind, m.b = KindSupersededIn, appendKeys(appendPeriod(nil, d.promised), keys)
		default:
			kind, m.b = KindSuperseded, appendKeys(nil, keys)
		}
		rep.Peers.CallParts(string(peer), kind, 0, m.parts(nil), rep.Settings().Timeout, func(reply transport.Reply) {
			if reply.Err == nil && reply.Status == StatusOK {
				rep.superseded.remove(peer, keys, d.mark)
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
