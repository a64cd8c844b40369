package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// The usual cases of the most frequent writes: see command.Spec.RunSimple.

func setSimple(c *command.Call, o *object.Simple, now int64) bool {
	if len(c.Args) == 3 {
		c.Reply.OK()
		return kind.SetSimple(o, c.Args[2])
	}
	options, ok := parseSet(c.Args, 3, forSet)
	if !ok || options.get || options.keepTTL || options.token != nil || options.compare != noComparison ||
		(options.nx && o.Exists()) || (options.xx && !o.Exists()) {
		return false
	}
	c.Reply.OK()
	return kind.SetSimple(o, c.Args[2]) &&
		(options.unit == noUnit || setFutureDeadline(o, now, options.expire, options.unit))
}

func setWithinSimple(unit timeUnit) command.SimpleRun {
	return func(c *command.Call, o *object.Simple, now int64) bool {
		c.Reply.OK()
		return kind.SetSimple(o, c.Args[3]) && setFutureDeadline(o, now, c.Args[2], unit)
	}
}

func expireSimple(unit timeUnit) command.SimpleRun {
	return func(c *command.Call, o *object.Simple, now int64) bool {
		c.Reply.Int(1)
		return len(c.Args) == 3 && o.Exists() && setFutureDeadline(o, now, c.Args[2], unit)
	}
}

// setFutureDeadline reports false unless a time is valid and has yet to come.
func setFutureDeadline(o *object.Simple, now int64, arg []byte, unit timeUnit) bool {
	n, isInteger := wire.ParseInt(arg)
	at, fits := deadline(now, n, unit)
	o.SetDeadline(at)
	return isInteger && fits && at > now
}

// addSimple is INCR and INCRBY, or with the sign -1 DECR and DECRBY.
func addSimple(sign int64) command.SimpleRun {
	return func(c *command.Call, o *object.Simple, _ int64) bool {
		delta, ok := int64(1), true
		if len(c.Args) > 2 {
			delta, ok = wire.ParseInt(c.Args[2])
		}
		if !ok || delta == math.MinInt64 {
			return false
		}
		sum, ok := kind.AddSimple(o, sign*delta)
		c.Reply.Int(sum)
		return ok
	}
}
