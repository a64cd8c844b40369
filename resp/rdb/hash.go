package rdb

import (
	"slices"
	"strconv"
)

// expiringHash reads a hash with field TTLs: the earliest deadline (8 bytes), the number of fields, and each field's
// deadline, name and value. A deadline is 0 for none, or its distance from the earliest plus 1.
func (d *decoder) expiringHash() *Value {
	v := &Value{Kind: Hash}
	earliest := uint64(d.deadline(uint64(d.milliseconds())))
	n := d.count()
	for i := uint64(0); i < n && !d.failed; i++ {
		at := d.number()
		if at > 0 {
			at = uint64(d.deadline(at)) + earliest - 1
		}
		v.Deadlines = append(v.Deadlines, d.deadline(at))
		v.Elements = append(v.Elements, d.string(), d.string())
	}
	return v.withoutNone()
}

// valkeyHash reads Valkey's hash with field TTLs: each field is followed by its value and its deadline (8 bytes, -1 for
// none).
func (d *decoder) valkeyHash() *Value {
	v := &Value{Kind: Hash}
	if !d.valkey {
		d.fail()
		return v
	}
	n := d.count()
	for i := uint64(0); i < n && !d.failed; i++ {
		v.Elements = append(v.Elements, d.string(), d.string())
		at := d.milliseconds()
		switch {
		case at == -1:
			at = 0
		case at == 0:
			at = 1 // expired
		case at < 0:
			d.fail()
		}
		v.Deadlines = append(v.Deadlines, at)
	}
	return v.withoutNone()
}

// expiringListpack reads a small hash with field TTLs: the earliest deadline, then a listpack of names, values and
// absolute deadlines.
func (d *decoder) expiringListpack() *Value {
	v := &Value{Kind: Hash}
	d.milliseconds()
	list := d.listpack()
	if len(list)%3 != 0 {
		d.fail()
		return v
	}
	for of := range slices.Chunk(list, 3) {
		at, err := strconv.ParseUint(string(of[2]), 10, 64)
		if err != nil {
			d.fail()
		}
		v.Elements = append(v.Elements, of[0], of[1])
		v.Deadlines = append(v.Deadlines, d.deadline(at))
	}
	return v.withoutNone()
}

// MaxFieldDeadline is the latest deadline of a field in Redis, 46 bits of milliseconds. Valkey has no such limit.
const MaxFieldDeadline = 1<<46 - 1

func (d *decoder) deadline(at uint64) int64 {
	if at > MaxFieldDeadline {
		d.fail()
		return 0
	}
	return int64(at)
}

// withoutNone drops the deadlines of a hash that has none.
func (v *Value) withoutNone() *Value {
	if !slices.ContainsFunc(v.Deadlines, func(at int64) bool { return at > 0 }) {
		v.Deadlines = nil
	}
	return v
}

// Passed reports whether every field of a hash has expired at now, in Unix milliseconds.
func (v *Value) Passed(now int64) bool {
	return v.Deadlines != nil && !slices.ContainsFunc(v.Deadlines, func(at int64) bool { return at == 0 || at > now })
}
