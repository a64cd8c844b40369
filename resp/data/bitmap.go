package data

import (
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// BitmapSpecs returns the commands on the bits of strings.
func BitmapSpecs() []command.Spec {
	access := []command.KeyFlags{command.KeyRO | command.KeyAccess}
	specs := []command.Spec{
		{
			Name: "bitcount", InPlace: true, Usage: "<key> [<start> [<end> [BYTE|BIT]]]",
			Arity: -2, Flags: command.ReadOnly, KeyFlags: access, Since: "2.6.0", Complexity: "O(N)", Mode: reads,
			Run: bitCount, Summary: "Counts the bits that are 1 in a string or a part of it.",
		},
		{
			Name: "bitfield", Usage: "<key> [GET <encoding> <offset>|[OVERFLOW (WRAP|SAT|FAIL)] (SET <encoding> " +
				"<offset> <value>|INCRBY <encoding> <offset> <increment>) ...]",
			Arity: -2, Flags: command.WriteFlag | command.DenyOOM, Since: "3.2.0", ModeOf: bitFieldMode, Run: bitField,
			KeyFlags: []command.KeyFlags{
				command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags,
			}, KeyFlagsOf: bitFieldKeyFlags,
			Complexity: "O(1) for each operation",
			Summary:    "Reads and changes integers of any width at any bit of a string.",
		},
		{
			Name: "bitfield_ro", Usage: "<key> [GET (<encoding> <offset>) ...]",
			Arity: -2, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "6.0.0",
			Mode: reads, Run: bitFieldRO,
			Complexity: "O(1) for each operation", Summary: "Reads integers of any width at any bit of a string.",
		},
		{
			Name: "bitop", Usage: "(AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE) <destkey> <key> ...",
			Arity: -4, Flags: command.WriteFlag | command.DenyOOM, FirstKey: 2, LastKey: -1, KeyStep: 1,
			Since: "2.6.0", Complexity: "O(N)",
			KeyFlags: []command.KeyFlags{command.KeyOW | command.KeyUpdate, command.KeyRO | command.KeyAccess},
			Mode:     changes, Run: bitOp,
			Summary: "Combines strings bit by bit and stores the result.",
		},
		{
			Name: "bitpos", InPlace: true, Usage: "<key> <bit> [<start> [<end> [BYTE|BIT]]]",
			Arity: -3, Flags: command.ReadOnly, KeyFlags: access, Since: "2.8.7", Complexity: "O(N)",
			Mode: reads, Run: bitPos, Summary: "Finds the first bit that is 1 or 0 in a string or a part of it.",
		},
		{
			Name: "getbit", Usage: "<key> <offset>",
			Arity: 3, Flags: command.ReadOnly | command.Fast, KeyFlags: access, Since: "2.2.0", Complexity: "O(1)",
			Mode: reads, Run: getBit,
			Summary: "Returns a bit of a string.",
		},
		{
			Name: "setbit", InPlace: true, Usage: "<key> <offset> <value>",
			Arity: 4, Flags: command.WriteFlag | command.DenyOOM,
			KeyFlags: []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate}, Since: "2.2.0",
			Complexity: "O(1)", Mode: changes | cluster.Patches, Run: setBit,
			Summary: "Sets or clears a bit of a string. Creates the key if it doesn't exist.",
		},
	}
	for i := range specs {
		specs[i] = specs[i].WithDefaults(command.CatBitmap, "bitmap", "")
	}
	return specs
}

// bitOffset parses argument i as a bit offset. If width is positive, "#n" means the offset of the nth integer of that
// width. On failure it writes the error reply.
func bitOffset(c *command.Call, i int, width int64) (at int64, ok bool) {
	arg, times := c.Args[i], int64(1)
	if width > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, times = arg[1:], width
	}
	at, ok = wire.ParseInt(arg)
	if !ok || at < 0 || at > 8*c.Settings.ProtoMaxBulkLen || at*times>>3 >= c.Settings.ProtoMaxBulkLen {
		c.Fail("ERR bit offset is not an integer or out of range")
		return 0, false
	}
	return at * times, true
}

// window returns a copy of the bytes that hold the bits from first to last, padded with zeros beyond the string's end.
// start is the offset of the window's first bit.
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
	bit, ok := wire.ParseInt(c.Args[3])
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

// bitRange is a range argument, in bytes or in bits. Negative indexes count from the end.
type bitRange struct {
	start, End int64
	inBits     bool
}

// of returns the first and last bit of the range in a string of size bytes, and false if the range is empty. As in
// Redis's BITPOS, only the end is clamped to the string's length.
func (r bitRange) of(size int64) (first, last int64, ok bool) {
	unit := int64(8)
	if r.inBits {
		size, unit = size*8, 1
	}
	start, end := fromEnd(r.start, size), min(fromEnd(r.End, size), size-1)
	return start * unit, (end+1)*unit - 1, start <= end
}

// parseBitRange parses [start [end [BYTE | BIT]]] from argument i on. With unitFirst, a wrong unit is reported rather
// than a wrong end. On failure it writes the error reply.
func parseBitRange(c *command.Call, i int, unitFirst bool) (r bitRange, ok bool) {
	r.End, ok = -1, true
	given := len(c.Args) - i
	r.inBits = given > 2 && c.Is(i+2, "bit")
	wrongUnit := given > 2 && !r.inBits && !c.Is(i+2, "byte")
	if given > 0 {
		r.start, ok = c.Int(i)
	}
	if ok && given > 1 && (!wrongUnit || !unitFirst) {
		r.End, ok = c.Int(i + 1)
	}
	if ok && wrongUnit {
		c.Fail(command.ErrSyntax)
		return r, false
	}
	return r, ok
}

// BITCOUNT key [start [end [BYTE | BIT]]]. Only Valkey accepts a start without an end.
func bitCount(c *command.Call) {
	if len(c.Args) > 5 {
		c.Fail(command.ErrSyntax)
		return
	}
	part, ok := parseBitRange(c, 2, false)
	if !ok {
		return
	}
	o, ok := readString(c, c.Key(1))
	if !ok {
		return
	}
	if o == nil || (part.start < 0 && part.start > part.End) {
		c.Reply.Int(0)
		return
	}
	first, last, ok := part.of(int64(kind.Length(o)))
	if !ok {
		c.Reply.Int(0)
		return
	}
	c.Reply.Int(kind.CountBits(o, first, last))
}

// BITPOS key bit [start [end [BYTE | BIT]]]
//
// Without an end, the string is treated as padded with zeros, so the first 0 of a string of ones is just past its end.
func bitPos(c *command.Call) {
	bit, ok := c.Int(2)
	if !ok {
		return
	}
	if bit&^1 != 0 {
		c.Fail("ERR The bit argument must be 1 or 0.")
		return
	}
	if len(c.Args) > 6 {
		c.Fail(command.ErrSyntax)
		return
	}
	part, ok := parseBitRange(c, 3, true)
	if !ok {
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
	c.Reply.Int(findBit(o, byte(bit), part, len(c.Args) > 4))
}

func findBit(o *object.Object, bit byte, part bitRange, ended bool) int64 {
	size := int64(kind.Length(o))
	first, last, ok := part.of(size)
	if !ok {
		return -1
	}
	if at := kind.FindBit(o, bit, first, last); at >= 0 {
		return at
	}
	if bit == 0 && !ended {
		return size * 8
	}
	return -1
}

var bitOperations = map[string]kind.BitOperation{
	"AND": kind.BitAnd, "OR": kind.BitOr, "XOR": kind.BitXor, "NOT": kind.BitNot,
	"DIFF": kind.BitDiff, "DIFF1": kind.BitDiff1, "ANDOR": kind.BitAndOr, "ONE": kind.BitOne,
}

// bitOperation parses the name of an operation and checks its number of source keys.
func bitOperation(args [][]byte) (how kind.BitOperation, failure string) {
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
	how, failure := bitOperation(c.Args)
	if failure != "" {
		c.Fail(failure)
		return
	}
	var sources []*object.Object
	size := 0
	for i := 3; i < len(c.Args); i++ {
		o, ok := readString(c, c.Key(i))
		if !ok {
			return
		}
		sources, size = append(sources, o), max(size, kind.Length(o))
	}
	if !c.Access.MayAllocate(int64(size)) {
		return
	}
	target, result := c.Key(2), kind.CombineBits(how, sources, size)
	switch {
	case len(result) > 0:
		kind.Set(c.Access.Edit(target), result, false)
	case c.Access.Object(target) != nil:
		kind.Clear(c.Access.Edit(target))
	}
	c.Reply.Int(int64(len(result)))
}
