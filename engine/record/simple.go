package record

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// Simple is a key that has no record or an object.Simple, while it is being rewritten in place.
type Simple struct {
	object.Simple

	// Of the record that was loaded.
	flags  storage.Flags
	digest causal.Digest
	listed int64 // Header.Due

	// Of the new one.
	encoded []byte
	due     int64
}

// Absent reports whether the key had no record.
func (s *Simple) Absent() bool { return s.flags == 0 }

// LoadSimple reads a key that is covered. It reports false unless that is in memory and simple, or has no record.
func (p *InPlace) LoadSimple(key *storage.Key, s *Simple) bool {
	var r storage.Record
	if found := p.Get(key, &r); !found || len(r.Value) > storage.MaxPacked {
		return false
	}
	if s.flags = storage.FlagsOf(r.Value); len(r.Value) == 0 {
		s.Clear()
		s.digest, s.listed = 0, object.NoDeadline
		return true
	}
	packed := r.Value[1:]
	due, size := uint64(0), 0
	if s.flags&hasDue != 0 {
		due, size = binary.Uvarint(packed)
	}
	if s.flags&^(storage.Expiring|hasDue) != storage.Live || size < 0 || !s.Decode(packed[size:], p.w.db.Node()) {
		return false
	}
	if s.digest, s.listed = s.Digest(), int64(due); s.flags&hasDue == 0 {
		s.listed = s.Deadline()
	}
	return true
}

// PrepareSimple encodes the changed object as Writer.Put would, and takes the latches for CommitSimple. It may have to
// release that of the key, and so invalidates the object's cells.
func (p *InPlace) PrepareSimple(key *storage.Key, s *Simple, keepAfter int64) {
	deadline, b := s.Deadline(), append(s.encoded[:0], byte(storage.Live))
	if deadline != object.NoDeadline {
		b[0] |= byte(storage.Expiring)
	}
	if s.due = nextListed(s.listed, deadline, keepAfter); s.due != deadline {
		b[0] |= byte(hasDue)
		b = binary.AppendUvarint(b, uint64(s.due))
	}
	s.encoded = s.Append(b)
	if s.due != s.listed {
		p.Cover([]storage.Key{*key, {}}) // the changes of the expiry index belong to slot 0
	}
}

// CommitSimple writes what PrepareSimple has encoded.
func (p *InPlace) CommitSimple(key *storage.Key, s *Simple) {
	w := p.w
	if s.due != s.listed {
		w.relist(key.Key, s.listed, s.due)
	}
	leaf := object.MerkleLeaf(key.Key, s.digest) ^ object.MerkleLeaf(key.Key, s.Digest())
	if keepsValue := s.Value.Time != 0 && s.Value.Time != s.Dot.Time; keepsValue {
		w.batch.Update(key, s.encoded, s.flags, leaf)
	} else {
		w.batch.Put(key, s.encoded, s.flags, leaf)
	}
	p.Commit()
}
