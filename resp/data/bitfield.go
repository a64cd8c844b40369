package data

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

const errBitType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."

// The operations of BITFIELD.
const (
	bitGet = iota
	bitSet
	bitAdd
)

// bitFieldOp is one operation of BITFIELD.
type bitFieldOp struct {
	opcode int
	number kind.BitNumber
	at     int64
	value  int64
	over   kind.Overflow
}

// bitFieldMode returns reads unless there is a SET or INCRBY.
func bitFieldMode(args [][]byte) cluster.Mode {
	for _, arg := range args[2:] {
		if command.EqualFold(arg, "set") || command.EqualFold(arg, "incrby") {
			return changes | cluster.Patches
		}
	}
	return reads
}

// parseBitFieldOps parses the operations from argument 2 on. On failure it writes the error reply.
func parseBitFieldOps(c *command.Call) (ops []bitFieldOp, ok bool) {
	over := kind.Wrap
	for i := 2; i < len(c.Args); {
		op, size, more := bitFieldOp{over: over}, 3, len(c.Args)-i-1
		switch {
		case c.Is(i, "get") && more >= 2:
		case c.Is(i, "set") && more >= 3:
			op.opcode, size = bitSet, 4
		case c.Is(i, "incrby") && more >= 3:
			op.opcode, size = bitAdd, 4
		case c.Is(i, "overflow") && more >= 1:
			over, ok = overflowOf(c.Args[i+1])
			if !ok {
				c.Fail("ERR Invalid OVERFLOW type specified")
				return nil, false
			}
			i += 2
			continue
		default:
			c.Fail(command.ErrSyntax)
			return nil, false
		}
		op.number, ok = bitNumber(c.Args[i+1])
		if !ok {
			c.Fail(errBitType)
			return nil, false
		}
		op.at, ok = bitOffset(c, i+2, int64(op.number.Bits))
		if !ok {
			return nil, false
		}
		if op.opcode != bitGet {
			op.value, ok = c.Int(i + 3)
			if !ok {
				return nil, false
			}
		}
		ops = append(ops, op)
		i += size
	}
	return ops, true
}

func overflowOf(arg []byte) (kind.Overflow, bool) {
	switch {
	case command.EqualFold(arg, "wrap"):
		return kind.Wrap, true
	case command.EqualFold(arg, "sat"):
		return kind.Saturate, true
	default:
		return kind.Refuse, command.EqualFold(arg, "fail")
	}
}

// bitNumber reads a type such as i16 or u8.
func bitNumber(arg []byte) (n kind.BitNumber, ok bool) {
	if len(arg) == 0 || (arg[0] != 'i' && arg[0] != 'u') {
		return n, false
	}
	n.Signed = arg[0] == 'i'
	width, ok := wire.ParseInt(arg[1:])
	if !ok || width < 1 || width > 64 || (width == 64 && !n.Signed) {
		return n, false
	}
	n.Bits = uint8(width)
	return n, true
}

func bitFieldKeyFlags(args [][]byte) command.KeyFlags {
	if bitFieldMode(args)&cluster.Write == 0 {
		return command.KeyRO | command.KeyAccess
	}
	return command.KeyRW | command.KeyAccess | command.KeyUpdate
}

// BITFIELD key [GET type offset | [OVERFLOW WRAP | SAT | FAIL] SET type offset value | INCRBY type offset increment
// ...]
func bitField(c *command.Call) {
	ops, ok := parseBitFieldOps(c)
	if !ok {
		return
	}
	last := int64(-1)
	for _, s := range ops {
		if s.opcode != bitGet {
			last = max(last, s.at+int64(s.number.Bits)-1)
		}
	}
	if last < 0 {
		if o, ok := readString(c, c.Key(1)); ok {
			getBits(c, o, ops)
		}
		return
	}
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	changed, untouched := !hasBit(o, last), touches(c, key)
	e := c.Access.Edit(key)
	bits, start := window(o, last, last) // the string grows even if every operation overflows
	kind.Overwrite(e, int(start>>3), bits)
	c.Reply.Array(len(ops))
	for _, s := range ops {
		bits, start := s.window(e.Object())
		if runBitFieldOp(c, bits, s, s.at-start) {
			kind.Overwrite(e, int(start>>3), bits)
			changed = true
		}
	}
	if !changed {
		e.MarkRedundant(untouched)
	}
}

// window returns the bytes that hold the operation's integer.
func (s *bitFieldOp) window(o *object.Object) (bits []byte, start int64) {
	return window(o, s.at, s.at+int64(s.number.Bits)-1)
}

// runBitFieldOp runs an operation and replies with the integer, the old value for SET, the sum, or null for a rejected
// overflow. It reports whether the bits changed.
func runBitFieldOp(c *command.Call, bits []byte, s bitFieldOp, at int64) bool {
	before := s.number.Get(bits, at)
	after, shown, ok := before, before, true
	switch s.opcode {
	case bitSet:
		after, ok = s.number.Fit(s.value, s.over)
	case bitAdd:
		after, ok = s.number.Add(before, s.value, s.over)
		shown = after
	}
	if !ok {
		c.Reply.Null()
		return false
	}
	s.number.Put(bits, at, after)
	c.Reply.Int(shown)
	return after != before
}

func getBits(c *command.Call, o *object.Object, ops []bitFieldOp) {
	c.Reply.Array(len(ops))
	for _, s := range ops {
		bits, start := s.window(o)
		c.Reply.Int(s.number.Get(bits, s.at-start))
	}
}

// BITFIELD_RO key [GET type offset ...]
func bitFieldRO(c *command.Call) {
	ops, ok := parseBitFieldOps(c)
	if !ok {
		return
	}
	for _, s := range ops {
		if s.opcode != bitGet {
			c.Fail("ERR BITFIELD_RO only supports the GET subcommand")
			return
		}
	}
	if o, ok := readString(c, c.Key(1)); ok {
		getBits(c, o, ops)
	}
}
