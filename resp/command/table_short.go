package command

import (
	"encoding/binary"
	"maps"
	"slices"
)

// shortNames is a hash table, with linear probing, of the commands whose names fit a packedName.
type shortNames [1 << shortBits]struct {
	name packedName
	spec *Spec
}

const shortBits = 11

// packedName is a name of 1 to 16 bytes in lower case: its first and last bytes, which may overlap, and its length. It
// is zero for any other name.
type packedName struct {
	head, tail uint64
	length     int
}

func newShortNames(byName map[string]*Spec) *shortNames {
	s := &shortNames{}
	for _, text := range slices.Sorted(maps.Keys(byName)) {
		if name := packName([]byte(text)); name.length > 0 {
			at := s.position(name)
			s[at].name, s[at].spec = name, byName[text]
		}
	}
	return s
}

// find returns the command with a name in any case, or nil.
func (s *shortNames) find(name []byte) *Spec {
	return s[s.position(packName(name))].spec
}

// position returns the index of a name's entry, or of the free one that it would take.
func (s *shortNames) position(name packedName) uint64 {
	at := (name.head + name.tail) * 0x9e3779b97f4a7c15 >> (64 - shortBits)
	for s[at].name != name && s[at].spec != nil {
		at = (at + 1) % uint64(len(s))
	}
	return at
}

func packName(name []byte) packedName {
	le := binary.LittleEndian
	switch n := len(name); {
	case n == 0 || n > 16:
		return packedName{}
	case n < 4:
		return packedName{lowerWord(uint64(name[0]) | uint64(name[n/2])<<8 | uint64(name[n-1])<<16), 0, n}
	case n <= 8:
		return packedName{lowerWord(uint64(le.Uint32(name)) | uint64(le.Uint32(name[n-4:]))<<32), 0, n}
	default:
		return packedName{lowerWord(le.Uint64(name)), lowerWord(le.Uint64(name[n-8:])), n}
	}
}

// lowerWord is lowerCase for each of eight bytes.
func lowerWord(w uint64) uint64 {
	const each = 0x0101010101010101
	ascii := w & (0x7f * each)
	fromA, pastZ := ascii+(0x80-'A')*each, ascii+(0x7f-'Z')*each // in the top bit of each byte
	return w | (fromA&^pastZ&^w&(0x80*each))>>2
}
