package rdb

import (
	"fmt"
	"strconv"
)

// A compact hash of Redis 8.10 has only values, and shares a template with the names of its fields. A file lists the
// templates before the keys, which refer to them by id. The payload of DUMP includes the names instead. Either way, a
// listpack of values begins with the id.

// How a payload stores the names.
const (
	namesListpack = 0
	namesStrings  = 1
)

// compactHash reads the payload of a compact hash: the names, and then the values as a listpack or as strings.
func (d *decoder) compactHash(packed bool) *Value {
	var names, values [][]byte
	switch d.number() {
	case namesListpack:
		names = d.listpack()
	case namesStrings:
		names = d.strings(d.count())
	default:
		d.fail()
	}
	if !packed {
		values = d.strings(uint64(len(names)))
	} else if values = d.listpack(); len(values) > 0 {
		values = values[1:]
	}
	if len(values) != len(names) {
		d.fail()
	}
	v := &Value{Kind: Hash}
	for i := 0; i < len(names) && !d.failed; i++ {
		v.Elements = append(v.Elements, names[i], values[i])
	}
	return v
}

// readTemplate reads a template of a file: its id, the number of fields, and their names.
func (r *Reader) readTemplate() {
	id := r.s.number()
	var names [][]byte
	r.s.times(func() { names = append(names, r.s.string()) })
	r.templates[id] = names
}

func (r *Reader) template(id uint64) [][]byte {
	names := r.templates[id]
	if len(names) == 0 {
		r.s.fail(fmt.Errorf("%w: key %.100q refers to the unknown template %d", ErrFormat, r.record.Key, id))
	}
	return names
}

// beginCompactHash prepares to read a compact hash of a file as an ordinary hash.
func (r *Reader) beginCompactHash(packed bool) *parts {
	s := r.s
	var names [][]byte
	keepValue := s.skipString
	if !packed {
		names = r.template(s.number())
	} else if values := s.listpack(); len(values) == 0 {
		s.fail(ErrFormat)
	} else {
		id, err := strconv.ParseUint(string(values[0]), 10, 64)
		if names = r.template(id); err != nil || len(names) != len(values)-1 {
			s.fail(ErrFormat)
		}
		keepValue = s.keeper(values[1:])
	}
	keepName := s.keeper(names)
	return &parts{kind: typeHash, left: uint64(len(names)), element: func() uint64 { return keepName() + keepValue() }}
}
