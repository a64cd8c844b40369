package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"math"
)

// Errors of a payload.
var (
	// ErrChecksum says that a payload is damaged, or of a version that is not known.
	ErrChecksum = errors.New("payload version or checksum are wrong")
	// ErrFormat says that a payload does not hold a value.
	ErrFormat = errors.New("bad data format")
)

// Kind is the type of a value.
type Kind uint8

// The types.
const (
	String Kind = iota
	List
	Set
	Hash
	ZSet
	StreamKind
)

// Value is a decoded value. Kind determines which fields are set.
type Value struct {
	Kind Kind
	// Elements holds a single string, the elements of a list or set, or the alternating fields and values of a hash.
	Elements [][]byte
	// Deadlines has one entry per hash field: Unix milliseconds, or 0 for none. It is nil if no field has a TTL.
	Deadlines []int64
	// Members are those of a sorted set.
	Members []Member
	Stream  *Stream
}

// Member is a member of a sorted set.
type Member struct {
	Name  []byte
	Score float64
}

// The versions of the format that Contents are written in, each the oldest that holds the value.
const (
	versionPlain     = 9
	versionStream    = 10
	versionDeadlines = 12
)

// Further versions that are read. Up to newestVersion Redis has only added value types, and unknown types are rejected
// individually. Valkey's versions start at versionValkey.
const (
	versionStream3 = 11
	versionStream4 = 13
	versionStream5 = 14
	newestVersion  = 17
	versionValkey  = 80
	newestValkey   = 82

	footer = 2 + 8
)

// The types of RDB.
const (
	typeString         = 0
	typeList           = 1
	typeSet            = 2
	typeZSet           = 3 // scores as text
	typeHash           = 4
	typeZSet2          = 5 // scores as 8 bytes
	typeModule         = 7
	typeHashZipmap     = 9
	typeListZiplist    = 10
	typeSetIntset      = 11
	typeZSetZiplist    = 12
	typeHashZiplist    = 13
	typeListQuick      = 14 // of ziplists
	typeStream         = 15
	typeHashListpack   = 16
	typeZSetListpack   = 17
	typeListQuick2     = 18 // of listpacks and single elements
	typeStream2        = 19 // with counts of entries
	typeSetListpack    = 20
	typeStream3        = 21 // adds consumers' active times
	typeHashValkey     = 22 // Valkey's hash with field TTLs; in Redis, a type of a release candidate
	typePathHash       = 23 // the same for Valkey's path hash
	typeHashMetadata   = 24 // with field TTLs
	typeHashListpackEx = 25 // the same
	typeStream4        = 26 // adds idempotent producers
	typeStream5        = 27 // adds released entries
	typeArray          = 28

	typeCompactListpack    = 29 // a compact hash, in a payload
	typeCompactListpackRef = 30 // in a file
	typeCompactStrings     = 31
	typeCompactStringsRef  = 32
	typeBitmap             = 33
	typeSetListpackEx      = 34 // with member TTLs
	typeSetMetadata        = 35 // the same
)

// How a node of a quicklist holds its elements.
const (
	containerPlain    = 1
	containerListpack = 2
)

// jones is the polynomial of David Jones, reflected.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum is Redis's CRC-64, which omits the initial and final inversion of package crc64.
func checksum(b []byte) uint64 { return extendChecksum(0, b) }

func extendChecksum(sum uint64, b []byte) uint64 { return ^crc64.Update(^sum, jones, b) }

var (
	// ErrBudget means that a value is larger than the caller allows.
	ErrBudget = fmt.Errorf("%w: the value is too large", ErrFormat)
	errEmpty  = fmt.Errorf("%w: the value is empty", ErrFormat)
)

// Decode decodes a payload. budget bounds the decompressed bytes and the field names that stream entries share. The
// value shares memory with the payload. It fails with ErrChecksum, a *TypeError or another error that wraps ErrFormat.
func Decode(payload []byte, budget int64) (*Value, error) {
	body, err := stripFooter(payload)
	if err != nil {
		return nil, err
	}
	valkey := binary.LittleEndian.Uint16(payload[len(body):]) >= versionValkey
	d := decoder{b: withoutKeyMetadata(body), budget: budget, valkey: valkey}
	v := d.value()
	switch {
	case d.budget < 0:
		return nil, ErrBudget
	case d.unsupported != "":
		return nil, &TypeError{d.unsupported}
	case d.failed || len(d.b) > 0:
		return nil, ErrFormat
	case v.Kind != StreamKind && len(v.Elements)+len(v.Members) == 0:
		return nil, errEmpty
	}
	if flaw := v.flaw(); flaw != "" {
		return nil, fmt.Errorf("%w: %s", ErrFormat, flaw)
	}
	return v, nil
}

// versionOptionalSum is the first version of Redis 8, which writes 0 for the checksums of a slot that it migrates.
const versionOptionalSum = 12

// stripFooter verifies a payload's version and checksum, and returns the payload without them.
func stripFooter(payload []byte) ([]byte, error) {
	if len(payload) < footer {
		return nil, ErrChecksum
	}
	body := payload[:len(payload)-8]
	version := binary.LittleEndian.Uint16(payload[len(payload)-footer:])
	if version > newestVersion && (version < versionValkey || version > newestValkey) {
		return nil, ErrChecksum
	}
	sum := binary.LittleEndian.Uint64(payload[len(body):])
	omitted := sum == 0 && version >= versionOptionalSum && version <= newestVersion
	if !omitted && sum != checksum(body) {
		return nil, ErrChecksum
	}
	return body[:len(body)-2], nil
}

// flaw describes why a value may not be stored, or is empty.
func (v *Value) flaw() string {
	switch {
	case v.Kind == StreamKind:
		return v.Stream.flaw()
	case v.Kind == Hash && len(v.Elements)%2 != 0:
		return "a field has no value"
	case !v.haveScores():
		return "a score is not a number"
	case v.Kind == ZSet && !distinct(len(v.Members), func(i int) []byte { return v.Members[i].Name }),
		v.Kind == Set && !distinct(len(v.Elements), func(i int) []byte { return v.Elements[i] }),
		v.Kind == Hash && !distinct(len(v.Elements)/2, func(i int) []byte { return v.Elements[2*i] }):
		return "a member or field occurs twice"
	default:
		return ""
	}
}

func (v *Value) haveScores() bool {
	for i := range v.Members {
		if math.IsNaN(v.Members[i].Score) {
			return false
		}
	}
	return true
}

func distinct(n int, name func(int) []byte) bool {
	seen := make(map[string]struct{}, n)
	for i := range n {
		seen[string(name(i))] = struct{}{}
	}
	return len(seen) == n
}
