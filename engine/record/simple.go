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
	listed int64 // Header.Due

	// Of the new one.
	encoded    []byte
	due        int64
	digest     causal.Digest
	keepsValue bool
}

// Absent reports whether the key had no record.
func (s *Simple) Absent() bool { return s.flags == 0 }

// Size returns the bytes of the new record, and Digest the digest of its context.
func (s *Simple) Size() int             { return len(s.encoded) }
func (s *Simple) Digest() causal.Digest { return s.digest }

// LoadSimple takes the latch of a key and reads it. It reports false unless that is in memory and simple, or has no
// record.
func (p *InPlace) LoadSimple(key *storage.Key, s *Simple) bool {
	var r storage.Record
	p.CoverKey(key)
	if found := p.Get(key, &r); !found || len(r.Value) > storage.MaxPacked {
		return false
	}
	if s.flags = storage.FlagsOf(r.Value); len(r.Value) == 0 {
		s.Reset()
		s.listed = object.NoDeadline
		return true
	}
	packed := r.Value[1:]
	due, size := uint64(0), 0
	if s.flags&hasDue != 0 {
		due, size = binary.Uvarint(packed)
	}
	const allowed = storage.Live | storage.Tombstone | storage.Expiring | hasDue
	if s.flags&^allowed != 0 || size < 0 || !s.Decode(packed[size:], p.w.db.Node()) {
		return false
	}
	if s.listed = int64(due); s.flags&hasDue == 0 {
		s.listed = s.Deadline()
	}
	return true
}

// EncodeSimple encodes the changed object as Writer.Put would. It reports false if that is too large.
func (p *InPlace) EncodeSimple(s *Simple, keepAfter int64) bool {
	if !s.Fits() || len(s.Value.Payload) > min(storage.MaxPacked, p.w.layout.LongBytes) {
		return false
	}
	deadline, b := s.Deadline(), append(s.encoded[:0], byte(storage.Live))
	if deadline != object.NoDeadline {
		b[0] |= byte(storage.Expiring)
	}
	if s.due = nextListed(s.listed, deadline, keepAfter); s.due != deadline {
		b[0] |= byte(hasDue)
		b = binary.AppendUvarint(b, uint64(s.due))
	}
	s.encoded, s.digest = s.Append(b, p.w.db.Node()), s.Context.Digest()
	s.keepsValue = s.Value.Time != 0 && s.NumCells() > 1 && s.Base.Covers(s.Value.Dot)
	return true
}

// CoverSimple takes the latches for CommitSimple. It may have to release that of the key, and so invalidates the
// object's cells.
func (p *InPlace) CoverSimple(key *storage.Key, s *Simple) {
	if s.due != s.listed {
		p.Cover([]storage.Key{*key, {}}) // the changes of the expiry index belong to slot 0
	}
}

// CommitSimple writes what EncodeSimple has encoded.
func (p *InPlace) CommitSimple(key *storage.Key, s *Simple) {
	w := p.w
	if s.due != s.listed {
		w.relist(key.Key, s.listed, s.due)
		p.Commit()
	}
	leaf := leafChange(key.Key, s.Base.Digest(), s.digest, s.Birth)
	if s.keepsValue {
		w.batch.Update(key, s.encoded, s.flags, leaf)
		p.Commit()
	} else {
		p.Put(key, s.encoded, s.flags, leaf)
	}
}
