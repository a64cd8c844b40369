package rdb

import (
	"bytes"
	"fmt"
	"slices"
)

// TypeError says that a value is of a type that Kindred does not have: an array, a vector set, a path hash, a set with
// member TTLs, or a module's type. It wraps ErrFormat.
type TypeError struct {
	Type string // as the TYPE command names it
}

func (e *TypeError) Error() string { return fmt.Sprintf("values of type %s are not supported", e.Type) }

func (e *TypeError) Unwrap() error { return ErrFormat }

// SkippedKey is a key that a Reader left out because Kindred does not have its type.
type SkippedKey struct {
	Database int
	Key      []byte
	Type     string // as the TYPE command names it
}

func (k SkippedKey) String() string {
	return fmt.Sprintf("key %.100q in database %d has the unsupported type %s", k.Key, k.Database, k.Type)
}

// MaxSkippedKeys bounds Reader.SkippedKeys.
const MaxSkippedKeys = 1000

// The names of the types. For those with spaces, the TYPE command has the first word.
const (
	arrayName       = "array"
	pathHashName    = "pathhash"
	expiringSetName = "set with member TTLs"
	longBitmapName  = "bitmap above 512 MB"
)

// skipUnsupported skips the value of the current key and records the key, if Kindred does not have its type.
func (r *Reader) skipUnsupported(kind byte) (skipped bool) {
	switch s := r.s; {
	case kind == typeModule:
		r.noteSkipped(moduleName(s.number()))
		r.module()
	case r.valkey && kind == typePathHash:
		r.noteSkipped(pathHashName)
		s.times(func() { // a path, and its fields with their values
			s.skipString()
			s.times(func() { s.skipString(); s.skipString() })
		})
	case r.valkey:
		return false
	case kind == typeArray:
		r.noteSkipped(arrayName)
		r.array()
	case kind == typeSetMetadata:
		r.noteSkipped(expiringSetName)
		s.milliseconds() // the earliest deadline, from which those of the members count
		s.times(func() { s.number(); s.skipString() })
	default:
		return false
	}
	return true
}

func (r *Reader) noteSkipped(name string) {
	r.Skipped[name]++
	if len(r.SkippedKeys) < MaxSkippedKeys {
		r.SkippedKeys = append(r.SkippedKeys, SkippedKey{r.record.Database, r.record.Key, name})
	}
}

// A small set of Redis 8.12 keeps the encoding for member TTLs after the last one is gone. That is the earliest
// deadline, and a listpack in which each member is followed by its deadline, or by 0.

// lastingMembers returns the members of such a listpack. ok is false if any has a deadline.
func lastingMembers(list [][]byte) (members [][]byte, ok bool) {
	for pair := range slices.Chunk(list, 2) {
		if len(pair) < 2 || string(pair[1]) != "0" {
			return nil, false
		}
		members = append(members, pair[0])
	}
	return members, true
}

// expiringSet reads the payload of such a set.
func (d *decoder) expiringSet() *Value {
	d.milliseconds()
	members, ok := lastingMembers(d.listpack())
	if !ok {
		d.unsupported = expiringSetName
	}
	return &Value{Kind: Set, Elements: members}
}

// beginExpiringSet prepares to read such a set of a file as an ordinary one. It returns nil if it has skipped the key.
func (r *Reader) beginExpiringSet() *parts {
	r.s.milliseconds()
	members, ok := lastingMembers(r.s.listpack())
	if !ok {
		r.noteSkipped(expiringSetName)
		return nil
	}
	return &parts{kind: typeSet, left: uint64(len(members)), element: r.s.keeper(members)}
}

// How an element of an array is stored.
const (
	arrayString      = 0
	arrayInteger     = 1
	arrayFloat       = 2
	arrayShortString = 3
)

// array skips a sparse array of Redis 8.8: the number of elements, whether an insert position follows, and each
// element's index, encoding and value.
func (r *Reader) array() {
	s := r.s
	n := s.number()
	if s.number() != 0 {
		s.number()
	}
	for ; n > 0 && s.err == nil; n-- {
		s.number()
		switch s.number() {
		case arrayString, arrayShortString:
			s.skipString()
		case arrayInteger, arrayFloat:
			s.pass(8, nil)
		default:
			s.fail(ErrFormat)
		}
	}
}

// keyMetadata skips what modules have attached to the next key: for each a class (4 bytes) and a module value.
func (r *Reader) keyMetadata() {
	r.s.times(func() {
		r.s.pass(4, nil)
		r.module()
	})
}

// withoutKeyMetadata cuts the modules' metadata off the front of a payload's body. It returns nil if that is damaged.
func withoutKeyMetadata(body []byte) []byte {
	if len(body) == 0 || body[0] != opKeyMeta {
		return body
	}
	r := NewReader(bytes.NewReader(body[1:]))
	r.keyMetadata()
	if r.s.err != nil {
		return nil
	}
	return body[1+r.Offset():]
}

// typeName names a type that Kindred does not have, or is empty if the type is unknown.
func (d *decoder) typeName(kind byte) string {
	switch {
	case kind == typeModule:
		if name := moduleName(d.number()); !d.failed {
			return name
		}
	case d.valkey && kind == typePathHash:
		return pathHashName
	case kind == typeArray:
		return arrayName
	case kind == typeSetMetadata:
		return expiringSetName
	}
	return ""
}
