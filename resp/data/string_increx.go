package data

import (
	"math"
	"math/big"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

const errBoundsCrossed = "ERR LBOUND can't be greater than UBOUND"

// incrExOptions are the options of INCREX. Each may be given once.
type incrExOptions struct {
	byInt   int64
	byFloat *big.Float // nil for an integer increment
	ints    kind.Bounds[int64]
	floats  kind.Bounds[*big.Float]

	unit         timeUnit
	expire       []byte // the time that unit belongs to
	persist, enx bool
	nx, xx       bool
}

// parseIncrEx reads the options of INCREX.
func parseIncrEx(args [][]byte) (o incrExOptions, failure string) {
	var by, lower, upper int // positions of the values, 0 where the option is absent
	saturate := false
	o.byInt = 1
	for i := 2; i < len(args) && failure == ""; i++ {
		is := func(word string) bool { return command.EqualFold(args[i], word) }
		unit, more := unitOf(args[i]), i+1 < len(args)
		switch {
		case (is("byint") || is("byfloat")) && more && by == 0:
			failure = o.parseIncrement(args[i+1], is("byfloat"))
			i++
			by = i
		case is("lbound") && more && lower == 0:
			i++
			lower = i
		case is("ubound") && more && upper == 0:
			i++
			upper = i
		case is("saturate") && !saturate:
			saturate = true
		case unit != noUnit && more && o.unit == noUnit && !o.persist:
			i++
			o.unit, o.expire = unit, args[i]
		case is("persist") && o.unit == noUnit && !o.persist && !o.enx:
			o.persist = true
		case is("enx") && !o.enx && !o.persist:
			o.enx = true
		case (is("nx") || is("xx")) && !o.nx && !o.xx:
			o.nx, o.xx = is("nx"), is("xx")
		default:
			failure = command.ErrSyntax
		}
	}
	switch {
	case failure != "":
	case o.byFloat != nil:
		o.floats, failure = floatBounds(args, lower, upper)
	default:
		o.ints, failure = intBounds(args, lower, upper)
	}
	o.ints.Saturate, o.floats.Saturate = saturate, saturate
	if failure == "" && o.enx && o.unit == noUnit {
		failure = "ERR ENX flag requires an expiration"
	}
	return o, failure
}

func (o *incrExOptions) parseIncrement(arg []byte, float bool) (failure string) {
	var ok bool
	if !float {
		o.byInt, ok = wire.ParseInt(arg)
		if !ok {
			return "ERR Increment is not an integer or out of range"
		}
		return ""
	}
	o.byFloat, ok = kind.ParseFloat(arg)
	if !ok {
		return "ERR Increment is not a valid float"
	}
	if o.byFloat.IsInf() {
		return "ERR BYFLOAT increment cannot be Infinity"
	}
	return ""
}

// intBounds parses the bounds at two argument positions. Position 0 means the limit of the type.
func intBounds(args [][]byte, lower, upper int) (b kind.Bounds[int64], failure string) {
	b = kind.Bounds[int64]{Lower: math.MinInt64, Upper: math.MaxInt64}
	failure = parseIncrBounds(&b, args, lower, upper, wire.ParseInt, "an integer or out of range")
	if failure == "" && b.Lower > b.Upper {
		failure = errBoundsCrossed
	}
	return b, failure
}

// floatBounds is intBounds for BYFLOAT.
func floatBounds(args [][]byte, lower, upper int) (b kind.Bounds[*big.Float], failure string) {
	b = kind.Bounds[*big.Float]{Lower: new(big.Float).Neg(kind.MaxFloat()), Upper: kind.MaxFloat()}
	failure = parseIncrBounds(&b, args, lower, upper, kind.ParseFloat, "a valid float")
	if failure == "" && b.Lower.Cmp(b.Upper) > 0 {
		failure = errBoundsCrossed
	}
	return b, failure
}

func parseIncrBounds[N any](
	b *kind.Bounds[N], args [][]byte, lower, upper int, parse func([]byte) (N, bool), expected string,
) (failure string) {
	var ok bool
	if lower > 0 {
		b.Lower, ok = parse(args[lower])
		if !ok {
			return "ERR LBOUND is not " + expected
		}
	}
	if upper > 0 {
		b.Upper, ok = parse(args[upper])
		if !ok {
			return "ERR UBOUND is not " + expected
		}
	}
	return ""
}

// addNothing makes the reply the current value and 0.
func (o *incrExOptions) addNothing() {
	o.byInt, o.ints.Saturate, o.floats.Saturate = 0, false, false
	if o.byFloat != nil {
		o.byFloat = new(big.Float)
	}
}

// deadlineEvent names what the options do to the TTL of a key that is o before the command: "expire", "persist", or
// nothing.
func (o *incrExOptions) deadlineEvent(before *object.Object) string {
	expires := before != nil && before.Deadline() != object.NoDeadline
	switch {
	case o.persist && expires:
		return "persist"
	case o.unit != noUnit && !(o.enx && expires):
		return "expire"
	default:
		return ""
	}
}

// INCREX key [NX | XX] [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND n] [UBOUND n]
// [EX s | PX ms | EXAT s | PXAT ms | PERSIST] [ENX]
//
// The reply is the new value and the increment that was applied. That increment is what replicates, so concurrent ones
// add up as those of INCR do.
func incrEx(c *command.Call) {
	options, failure := parseIncrEx(c.Args)
	if failure != "" {
		c.Fail(failure)
		return
	}
	at, ok := optionalDeadline(c, options.expire, options.unit)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	setsDeadline := options.deadlineEvent(o) != ""
	declined := options.nx && o != nil || options.xx && o == nil
	if declined {
		options.addNothing()
	}
	addition, accepted := replyIncrement(c, o, &options)
	switch {
	case declined || !accepted:
	case setsDeadline && options.unit.absolute() && at <= c.Access.ExpiryTime():
		if o != nil {
			kind.Clear(c.Access.Edit(key))
		}
	default:
		e := c.Access.Edit(key)
		addition.Make(e)
		if setsDeadline {
			e.SetDeadline(at)
		}
	}
}

// replyIncrement computes the addition and writes the reply. It reports whether the addition is to be made.
func replyIncrement(c *command.Call, o *object.Object, options *incrExOptions) (kind.Addition, bool) {
	if options.byFloat != nil {
		b, err := kind.AddFloatWithin(o, options.byFloat, options.floats)
		return replyBounded(c, b, err, c.Reply.Decimal)
	}
	b, err := kind.AddWithin(o, options.byInt, options.ints)
	return replyBounded(c, b, err, c.Reply.Int)
}

func replyBounded[N any](c *command.Call, b kind.Bounded[N], err error, write func(N)) (kind.Addition, bool) {
	if err != nil {
		FailErr(c, err)
		return kind.Addition{}, false
	}
	c.Reply.Array(2)
	write(b.Value)
	write(b.Applied)
	return b.Addition, !b.Rejected
}

func noteIncrEx(n *command.Notifier) {
	if !n.Changed(0) || !n.Exists(0) {
		n.Emptied(0)
		return
	}
	options, _ := parseIncrEx(n.Args)
	if options.byFloat != nil {
		n.Emit(0, pubsub.StringEvents, "incrbyfloat")
	} else {
		n.Emit(0, pubsub.StringEvents, "incrby")
	}
	if name := options.deadlineEvent(n.Keys[0].Before); name != "" {
		n.Emit(0, pubsub.GenericEvents, name)
	}
}
