package rdb

import (
	"bytes"
	"fmt"
)

// TypeError says that a value is of a type that Kindred does not have: an array, a vector set, or a module's type.
// It wraps ErrFormat.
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

const arrayName = "array"

// skipUnsupported skips the value of the current key and records the key, if Kindred does not have its type.
func (r *Reader) skipUnsupported(kind byte) (skipped bool) {
	name := arrayName
	switch kind {
	case typeModule:
		name = moduleName(r.s.number())
		r.module()
	case typeArray:
		r.array()
	default:
		return false
	}
	r.Skipped[name]++
	if len(r.SkippedKeys) < MaxSkippedKeys {
		r.SkippedKeys = append(r.SkippedKeys, SkippedKey{r.record.Database, r.record.Key, name})
	}
	return true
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

// unsupportedType is the name of the type of a payload's body, if Kindred does not have that type.
func unsupportedType(body []byte) (name string, unsupported bool) {
	d := decoder{b: body}
	switch d.byte() {
	case typeArray:
		return arrayName, true
	case typeModule:
		name = moduleName(d.number())
		return name, !d.failed
	}
	return "", false
}
