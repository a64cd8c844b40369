package data

import (
	"strings"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// BitmapSpecs are the commands on the bits of strings.
func BitmapSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	specs := []command.Spec{
		{
			Name: "bitcount", Usage: "<key> [<start> <end> [BYTE|BIT]]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: "2.6.0", Complexity: "O(N)", Mode: reads,
			Run: bitCount, Summary: "Counts the bits that are 1 in a string or a part of it.",
		},
		{
			Name: "bitfield", Usage: "<key> [GET <encoding> <offset>|[OVERFLOW (WRAP|SAT|FAIL)] (SET <encoding> <offset> <value>|INCRBY <encoding> <offset> <increment>) ...]",
			Arity: -2, Flags: command.WriteFlag | command.DenyOOM, Since: "3.2.0", ModeOf: bitFieldMode, Run: bitField,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags}, KeyFlagsOf: bitFieldKeyFlags,
			Complexity: "O(1) for each operation",
			Summary:    "Reads and changes integers of any width at any bit of a string.",
		},
		{
			Name: "bitfield_ro", Usage: "<key> [GET (<encoding> <offset>) ...]",
			Arity: -2, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "6.0.0", Mode: reads, Run: bitFieldRO,
			Complexity: "O(1) for each operation", Summary: "Reads integers of any width at any bit of a string.",
		},
		{
			Name: "bitop", Usage: "(AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE) <destkey> <key> ...",
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 2, LastKey: -1, Step: 1, Since: "2.6.0", Complexity: "O(N)",
			KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess}, Mode: changes, Run: bitOp,
			Summary: "Combines strings bit by bit and stores the result.",
		},
		{
			Name: "bitpos", Usage: "<key> <bit> [<start> [<end> [BYTE|BIT]]]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "2.8.7", Complexity: "O(N)",
			Mode: reads, Run: bitPos, Summary: "Finds the first bit that is 1 or 0 in a string or a part of it.",
		},
		{
			Name: "getbit", Usage: "<key> <offset>",
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "2.2.0", Complexity: "O(1)", Mode: reads, Run: getBit,
			Summary: "Returns a bit of a string.",
		},
		{
			Name: "setbit", Usage: "<key> <offset> <value>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM, KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate}, Since: "2.2.0",
			Complexity: "O(1)", Mode: changes, Run: setBit,
			Summary: "Sets or clears a bit of a string. Creates the key if it doesn't exist.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].Completed(command.CatBitmap, "bitmap", "")
	}
	return specs
}

// bitOffset reads argument i as the place of a bit. With width it may be "#n", the place of the nth integer of so many bits.
// Without ok the error is the reply.
func bitOffset(c *command.Call, i int, width int64) (at int64, ok bool) {
	arg, times := c.Args[i], int64(1)
	if width > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, times = arg[1:], width
	}
	at, ok = command.ParseInt(arg)
	if !ok || at < 0 || at > 8*c.Settings.ProtoMaxBulkLen || at*times>>3 >= c.Settings.ProtoMaxBulkLen {
		c.Fail("ERR bit offset is not an integer or out of range")
		return 0, false
	}
	return at * times, true
}

// window is a copy of the bytes of a string that have the bits from one up to another, as zeros where the string does not reach. start is the first
// bit of the window.
func window(o *object.Object, first, last int64) (bits []byte, start int64) {
	from, to := int(first>>3), int(last>>3)+1
	bits = make([]byte, to-from)
	copy(bits, kind.Substring(o, from, to))
	return bits, first &^ 7
}

// SETBIT key offset value
func setBit(c *command.Call) {
	at, ok := bitOffset(c, 2, 0)
	if !ok {
		return
	}
	bit, ok := command.ParseInt(c.Args[3])
	if !ok || bit&^1 != 0 {
		c.Fail("ERR bit is not an integer or out of range")
		return
	}
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	bits, start := window(o, at, at)
	before := kind.Bit(bits, at-start)
	kind.SetBit(bits, at-start, byte(bit))
	redundant, untouched := before == byte(bit) && hasBit(o, at), touches(c, key)
	kind.Overwrite(c.Access.Edit(key), int(start>>3), bits)
	if redundant {
		markRedundant(c, key, untouched)
	}
	c.Reply.Int(int64(before))
}

// hasBit reports whether a string, which may be nil, is long enough to have a bit.
func hasBit(o *object.Object, at int64) bool { return o != nil && at>>3 < int64(kind.Length(o)) }

// GETBIT key offset
func getBit(c *command.Call) {
	at, ok := bitOffset(c, 2, 0)
	if !ok {
		return
	}
	if o, ok := readString(c, c.Key(1)); ok {
		bits, start := window(o, at, at)
		c.Reply.Int(int64(kind.Bit(bits, at-start)))
	}
}

// bitRange is a part of a string as arguments give it: in bytes or in bits, with ends that may count from the end.
type bitRange struct {
	start, End int64
	inBits     bool
}

// of is the first and the last bit of the part, within a string of so many bytes; false when it is empty. The end is only
// clipped when the first is not: Redis gives BITPOS that way.
func (r bitRange) of(size int64) (first, last int64, ok bool) {
	unit := int64(8)
	if r.inBits {
		size, unit = size*8, 1
	}
	start, end := fromEnd(r.start, size), min(fromEnd(r.End, size), size-1)
	return start * unit, (end+1)*unit - 1, start <= end
}

// unitOfRange reads BYTE or BIT. Without ok the error is the reply.
func unitOfRange(c *command.Call, i int, r *bitRange) bool {
	if r.inBits = c.Is(i, "bit"); !r.inBits && !c.Is(i, "byte") {
		c.Fail(command.ErrSyntax)
		return false
	}
	return true
}

// BITCOUNT key [start end [BYTE | BIT]]
//
// Of a key that does not exist the range is not looked at, as in Redis 7.2.
func bitCount(c *command.Call) {
	o, ok := readString(c, c.Key(1))
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Int(0)
		return
	}
	part := bitRange{End: -1}
	switch len(c.Args) {
	case 2:
	case 4, 5:
		if part.start, ok = c.Int(2); !ok {
			return
		}
		if part.End, ok = c.Int(3); !ok {
			return
		}
		if part.start < 0 && part.End < 0 && part.start > part.End {
			c.Reply.Int(0)
			return
		}
		if len(c.Args) == 5 && !unitOfRange(c, 4, &part) {
			return
		}
	default:
		c.Fail(command.ErrSyntax)
		return
	}
	first, last, ok := part.of(int64(kind.Length(o)))
	if !ok {
		c.Reply.Int(0)
		return
	}
	start, bits := first&^7, kind.Substring(o, int(first>>3), int(last>>3)+1)
	if c.Access.Refused() == nil { // else they are read elsewhere, and the command begins again
		c.Reply.Int(kind.CountBits(bits, first-start, last-start))
	}
}

// BITPOS key bit [start [end [BYTE | BIT]]]
//
// Without an end the string counts as followed by zeros: the first 0 behind a string of ones is found there. Of a key that does not
// exist the range is not looked at, as in Redis 7.2.
func bitPos(c *command.Call) {
	bit, ok := c.Int(2)
	if !ok {
		return
	}
	if bit&^1 != 0 {
		c.Fail("ERR The bit argument must be 1 or 0.")
		return
	}
	o, ok := readString(c, c.Key(1))
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Int(-bit)
		return
	}
	part := bitRange{End: -1}
	if len(c.Args) > 6 {
		c.Fail(command.ErrSyntax)
		return
	}
	if len(c.Args) > 3 {
		if part.start, ok = c.Int(3); !ok {
			return
		}
	}
	if len(c.Args) == 6 && !unitOfRange(c, 5, &part) {
		return
	}
	if len(c.Args) > 4 {
		if part.End, ok = c.Int(4); !ok {
			return
		}
	}
	c.Reply.Int(findBit(c, o, byte(bit), part, len(c.Args) > 4))
}

func findBit(c *command.Call, o *object.Object, bit byte, part bitRange, ended bool) int64 {
	size := int64(kind.Length(o))
	first, last, ok := part.of(size)
	if !ok {
		return -1
	}
	start, bits := first&^7, kind.Substring(o, int(first>>3), int(last>>3)+1)
	if c.Access.Refused() != nil { // they are read elsewhere, and the command begins again
		return -1
	}
	at := kind.FindBit(bits, bit, first-start, last-start)
	switch {
	case at >= 0:
		return start + at
	case bit == 0 && !ended:
		return size * 8
	default:
		return -1
	}
}

var bitOperations = map[string]kind.BitOperation{
	"AND": kind.BitAnd, "OR": kind.BitOr, "XOR": kind.BitXor, "NOT": kind.BitNot,
	"DIFF": kind.BitDiff, "DIFF1": kind.BitDiff1, "ANDOR": kind.BitAndOr, "ONE": kind.BitOne,
}

// bitOperation reads the name of an operation and checks how many strings it is for. Empty when all is well.
func bitOperation(args [][]byte) (how kind.BitOperation, fault string) {
	name, sources := strings.ToUpper(command.Quoted(args[1])), len(args)-3
	how, known := bitOperations[name]
	switch {
	case !known:
		return 0, command.ErrSyntax
	case how == kind.BitNot && sources != 1:
		return 0, "ERR BITOP NOT must be called with a single source key."
	case (how == kind.BitDiff || how == kind.BitDiff1 || how == kind.BitAndOr) && sources < 2:
		return 0, "ERR BITOP " + name + " must be called with at least two source keys."
	default:
		return how, ""
	}
}

// BITOP operation destkey key [key ...] in one slot.
func bitOp(c *command.Call) {
	how, fault := bitOperation(c.Args)
	if fault != "" {
		c.Fail(fault)
		return
	}
	var values [][]byte
	for i := 3; i < len(c.Args); i++ {
		o, ok := readString(c, c.Key(i))
		if !ok {
			return
		}
		values = append(values, kind.Value(o))
	}
	target, result := c.Key(2), kind.CombineBits(how, values)
	switch {
	case len(result) > 0:
		kind.Set(c.Access.Edit(target), result, false)
	case c.Access.Object(target) != nil:
		kind.Clear(c.Access.Edit(target))
	}
	c.Reply.Int(int64(len(result)))
}
