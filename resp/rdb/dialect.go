package rdb

import (
	"encoding/binary"
	"math"
)

// Dialect is the newest RDB version that a server reads. Redis and Valkey share the versions up to 11. After that they
// give different meanings to the same type numbers, and neither reads the other's.
type Dialect uint16

// The dialects, each named for the first release that reads it.
const (
	Redis70 Dialect = versionStream
	Redis72 Dialect = versionStream3 // also Valkey 7 and 8
	Redis74 Dialect = versionDeadlines
	Redis86 Dialect = versionStream4
	Redis88 Dialect = versionStream5
	Valkey9 Dialect = versionValkey
)

// HasFieldTTLs reports whether hash fields can expire in the dialect.
func (d Dialect) HasFieldTTLs() bool { return d >= Redis74 }

// HasProducers reports whether streams remember idempotent producers in the dialect.
func (d Dialect) HasProducers() bool { return d == Redis86 || d == Redis88 }

// streamForm is the newest stream encoding of the dialect, counted from 1.
func (d Dialect) streamForm() int {
	switch d {
	case Redis70:
		return 2
	case Redis86:
		return 4
	case Redis88:
		return 5
	default:
		return 3
	}
}

// Encode returns the payload of a value for a server of the dialect. It omits what that server cannot hold: field TTLs
// and the state of idempotent producers. Released entries then stay pending for a consumer with an empty name.
func (d Dialect) Encode(v *Value) []byte {
	c := v.Contents()
	as := c.oldest()
	switch {
	case v.Kind == StreamKind:
		as = streamForms[min(max(v.Stream.oldestForm(), 3), d.streamForm())]
	case d.Reads(as.kind):
	case d == Valkey9:
		as = encoding{typeHashValkey, versionValkey}
	default:
		as = encoding{typeHash, versionPlain}
	}
	return c.mustEncode(as)
}

// Reads reports whether a server of the dialect reads a payload of Contents, given its first byte.
func (d Dialect) Reads(first byte) bool {
	if first == typeHashMetadata {
		return d.HasFieldTTLs() && d != Valkey9
	}
	return streamForm(first) <= d.streamForm()
}

// Convert re-encodes a payload of Contents, unless a server of the dialect reads it.
func (d Dialect) Convert(payload []byte) ([]byte, error) {
	if len(payload) > 0 && d.Reads(payload[0]) {
		return payload, nil
	}
	v, err := Decode(payload, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	return d.Encode(v), nil
}

// streamForms are the stream encodings that are written.
var streamForms = map[int]encoding{
	2: {typeStream2, versionStream},
	3: {typeStream3, versionStream3},
	4: {typeStream4, versionStream4},
	5: {typeStream5, versionStream5},
}

func encodeStream(s *Stream, form int) []byte {
	return (&Value{Kind: StreamKind, Stream: s}).Contents().mustEncode(streamForms[form])
}

// appendFooter appends the version and the checksum that end a payload.
func appendFooter(b []byte, version uint16) []byte {
	b = binary.LittleEndian.AppendUint16(b, version)
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}
