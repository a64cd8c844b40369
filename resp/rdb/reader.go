package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// Record is one item of a file: a key with its value, a part of a large value, or a function library.
type Record struct {
	// Library is the code of a library of functions; nil for a key.
	Library []byte

	Database int
	Key      []byte
	// Expires is the key's expiry time in Unix milliseconds, or 0.
	Expires int64
	// Payload is the value as DUMP gives it. It is valid until the next record is read.
	Payload []byte
	// Part counts the earlier parts of the value, and More is set if another follows. Each part is a valid value, to be
	// appended to the earlier ones. That of a stream has the counts so far, and the last has the groups.
	Part int
	More bool
}

// Reader reads an RDB file of Redis 2.8 or later, or of Valkey, record by record. It holds one value at a time, or one
// part of a large one.
type Reader struct {
	s       *source
	valkey  bool
	version int
	started bool
	// partBytes is the approximate maximum size of a decoded part.
	partBytes uint64

	database int
	expires  int64
	open     *parts // of the value that is being read; nil between values
	record   Record
	// templates are the names of the fields of compact hashes, by id.
	templates map[uint64][][]byte

	// Skipped counts, by type name, the keys that were left out because Kindred does not have their type.
	Skipped map[string]int
	// SkippedKeys are the first MaxSkippedKeys of them.
	SkippedKeys []SkippedKey
	// Aux are the file's auxiliary fields, such as redis-ver.
	Aux map[string]string
}

// ErrNoFile means that the input is not an RDB file.
var ErrNoFile = errors.New("this is no RDB file")

// NewReader reads a file from its first byte on.
func NewReader(r io.Reader) *Reader {
	return &Reader{
		s: newSource(r), partBytes: partBytes, templates: map[uint64][][]byte{}, Skipped: map[string]int{},
		Aux: map[string]string{},
	}
}

// Offset is how many bytes of the file were read.
func (r *Reader) Offset() int64 { return r.s.offset() }

// Rest returns the input after the file, once Next has returned io.EOF.
func (r *Reader) Rest() io.Reader {
	return io.MultiReader(bytes.NewReader(bytes.Clone(r.s.block[r.s.at:])), r.s.r)
}

// A file begins with a magic string, followed by version digits up to a total of 9 bytes.
const magicRedis, magicValkey, headBytes = "REDIS", "VALKEY", 9

// IsFile reports whether head is the beginning of an RDB file.
func IsFile(head []byte) bool {
	return bytes.HasPrefix(head, []byte(magicRedis)) || bytes.HasPrefix(head, []byte(magicValkey))
}

func (r *Reader) start() {
	r.started = true
	head := r.s.take(headBytes)
	digits, isRedis := bytes.CutPrefix(head, []byte(magicRedis))
	if !isRedis {
		digits, r.valkey = bytes.CutPrefix(head, []byte(magicValkey))
	}
	version, err := strconv.Atoi(string(digits))
	if (!isRedis && !r.valkey) || err != nil || version < 1 {
		r.s.err = ErrNoFile
	}
	r.version = version
}

// Next reads the next record. It returns io.EOF after the last one, io.ErrUnexpectedEOF if the file is truncated, and
// ErrChecksum or an error that wraps ErrFormat if it is corrupt or has an unknown encoding.
func (r *Reader) Next() (*Record, error) {
	if !r.started {
		r.start()
	}
	for r.s.err == nil {
		if r.open != nil {
			if record, err := r.part(); err != nil || !record.empty() {
				return record, err
			}
			continue
		}
		switch op := r.s.byte(); op {
		case opEnd:
			return nil, r.end()
		case opFunctions:
			r.record = Record{Library: r.s.string()}
			if r.s.err == nil {
				return &r.record, nil
			}
		default:
			if !r.readMetadata(op) {
				r.begin(op)
			}
		}
	}
	return nil, r.s.err
}

// empty reports whether a record is a collection without elements. Bugs of old versions have saved those, and Redis
// skips them.
func (r *Record) empty() bool {
	const longest = 64
	if r.Part > 0 || r.More || len(r.Payload) > longest || r.Payload[0] == typeString {
		return false
	}
	_, err := Decode(r.Payload, longest)
	return errors.Is(err, errEmpty)
}

// versionSummed is the first version whose files end with a checksum.
const versionSummed = 5

// end verifies the file's checksum, unless that is 0.
func (r *Reader) end() error {
	if r.version < versionSummed {
		r.s.err = io.EOF
		return io.EOF
	}
	sum := r.s.summed()
	stored := uint64(r.s.milliseconds())
	switch {
	case r.s.err != nil:
	case stored != 0 && stored != sum:
		r.s.err = ErrChecksum
	default:
		r.s.err = io.EOF
	}
	return r.s.err
}

// Opcodes of metadata.
const (
	opNoEvict   = 0xf1
	opTemplate  = 0xf2 // in Valkey, a command
	opKeyMeta   = 0xf3
	opSlot      = 0xf4
	opModuleAux = 0xf7
	opIdle      = 0xf8
	opFrequency = 0xf9
	opSizes     = 0xfb
	opSeconds   = 0xfd
)

// readMetadata reads a record that is not a key. It reports false if op is a value type.
func (r *Reader) readMetadata(op byte) bool {
	s := r.s
	switch op {
	case opDatabase:
		r.database = int(min(s.number(), 1<<31-1))
	case opMilliseconds:
		r.expires = max(s.milliseconds(), 1) // 0 is in the past too, but means "never" in a Record
	case opSeconds:
		if b := s.take(4); len(b) == 4 {
			r.expires = max(int64(binary.LittleEndian.Uint32(b))*1000, 1)
		}
	case opAux:
		name, value := s.string(), s.string()
		r.Aux[string(name)] = string(value)
		if r.version < versionSummed {
			// Such versions had no auxiliary fields, so the version is corrupt and would disable the checksum.
			s.fail(fmt.Errorf("%w: version %d cannot have auxiliary fields", ErrFormat, r.version))
		}
	case opSizes:
		s.number()
		s.number()
	case opSlot:
		for range 3 {
			s.number()
		}
	case opIdle:
		s.number()
	case opFrequency:
		s.byte()
	case opModuleAux: // no key: the modules that ship with Redis 8 write this even when nobody uses them
		s.number()
		r.module()
	case opNoEvict: // BLESS has marked the next key
	case opTemplate:
		if r.valkey {
			s.fail(fmt.Errorf("%w: the file comes from a forkless sync: run BGSAVE on its server", ErrFormat))
			return true
		}
		r.readTemplate()
	case opKeyMeta:
		if r.valkey {
			s.fail(fmt.Errorf("%w: the file was written during a slot migration", ErrFormat))
			return true
		}
		r.keyMetadata()
	default:
		return false
	}
	return true
}

// Module values tag each of their parts with a type, so they can be skipped.
const (
	moduleEnd    = 0
	moduleFloat  = 3
	moduleDouble = 4
	moduleString = 5
)

func (r *Reader) module() {
	for r.s.err == nil {
		switch r.s.number() {
		case moduleEnd:
			return
		case 1, 2:
			r.s.number()
		case moduleFloat:
			r.s.pass(4, nil)
		case moduleDouble:
			r.s.pass(8, nil)
		case moduleString:
			r.s.skipString()
		default:
			r.s.fail(ErrFormat)
		}
	}
}

// moduleName is the name of a module's type: nine letters of 6 bits each, above 10 bits of a version.
func moduleName(id uint64) string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	name := make([]byte, 9)
	for i := range name {
		name[i] = letters[id>>(10+6*(8-i))&0x3f]
	}
	return string(name)
}
