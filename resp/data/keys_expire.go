package data

import (
	"math"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// timeUnit says how a command gives the time at which a key expires.
type timeUnit uint8

const (
	noUnit         timeUnit = iota
	inSeconds               // EX
	inMilliseconds          // PX
	atSecond                // EXAT
	atMillisecond           // PXAT
)

func (u timeUnit) absolute() bool { return u == atSecond || u == atMillisecond }

func (u timeUnit) seconds() bool { return u == inSeconds || u == atSecond }

// unitOf returns the unit of an option of SET, or noUnit for any other word.
func unitOf(arg []byte) timeUnit {
	switch {
	case command.EqualFold(arg, "ex"):
		return inSeconds
	case command.EqualFold(arg, "px"):
		return inMilliseconds
	case command.EqualFold(arg, "exat"):
		return atSecond
	case command.EqualFold(arg, "pxat"):
		return atMillisecond
	default:
		return noUnit
	}
}

// setDeadline parses the expiry time of a SET-like command into Unix milliseconds. It must be positive. On failure it
// writes the error reply.
func setDeadline(c *command.Call, arg []byte, unit timeUnit) (at int64, ok bool) {
	n, ok := wire.ParseInt(arg)
	if !ok {
		c.Fail(command.ErrNotInteger)
		return 0, false
	}
	at, ok = deadline(c.Access.Now(), n, unit)
	if !ok || n <= 0 {
		failExpireTime(c)
		return 0, false
	}
	return at, true
}

// deadline converts a time to Unix milliseconds. It reports false on overflow.
func deadline(now, n int64, unit timeUnit) (at int64, ok bool) {
	if unit.seconds() {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return 0, false
		}
		n *= 1000
	}
	if unit.absolute() {
		return n, true
	}
	if n > math.MaxInt64-now {
		return 0, false
	}
	return n + now, true
}

func failExpireTime(c *command.Call) {
	c.Fail("ERR invalid expire time in '" + c.Spec().FullName() + "' command")
}

// expireMode: a second run would test the condition against the effect of the first.
func expireMode(args [][]byte) cluster.Mode {
	if len(args) > 3 {
		return changes
	}
	return repeatable
}

// expireOptions are the conditions of the EXPIRE family.
type expireOptions struct{ nx, xx, gt, lt bool }

func parseExpire(c *command.Call) (o expireOptions, ok bool) {
	for i := 3; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "nx"):
			o.nx = true
		case c.Is(i, "xx"):
			o.xx = true
		case c.Is(i, "gt"):
			o.gt = true
		case c.Is(i, "lt"):
			o.lt = true
		default:
			c.Fail("ERR Unsupported option " + string(c.Args[i]))
			return o, false
		}
	}
	switch {
	case o.nx && (o.xx || o.gt || o.lt):
		c.Fail("ERR NX and XX, GT or LT options at the same time are not compatible")
		return o, false
	case o.gt && o.lt:
		c.Fail("ERR GT and LT options at the same time are not compatible")
		return o, false
	default:
		return o, true
	}
}

// allow reports whether the conditions allow changing a deadline from now to next. No deadline counts as infinite.
func (o expireOptions) allow(now, next int64) bool {
	if now == object.NoDeadline {
		return !o.xx && !o.gt
	}
	return !o.nx && (!o.gt || next > now) && (!o.lt || next < now)
}

// expireIn is EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT key time [NX | XX | GT | LT]. A time that has passed removes the
// key.
func expireIn(unit timeUnit) func(*command.Call) {
	return func(c *command.Call) {
		options, ok := parseExpire(c)
		if !ok {
			return
		}
		n, ok := c.Int(2)
		if !ok {
			return
		}
		at, ok := deadline(c.Access.Now(), n, unit)
		if !ok {
			failExpireTime(c)
			return
		}
		key := c.Key(1)
		o := c.Access.Object(key)
		switch {
		case o == nil || !options.allow(o.Deadline(), at):
			c.Reply.Int(0)
			return
		case at <= c.Access.ExpiryTime():
			kind.Clear(c.Access.Edit(key))
		default:
			c.Access.Edit(key).SetDeadline(at)
		}
		c.Reply.Int(1)
	}
}

// PERSIST key
func persist(c *command.Call) {
	key := c.Key(1)
	if o := c.Access.Object(key); o == nil || o.Deadline() == object.NoDeadline {
		c.Reply.Int(0)
		return
	}
	c.Access.Edit(key).SetDeadline(object.NoDeadline)
	c.Reply.Int(1)
}

// writeDeadline replies -2 for a key that does not exist, -1 for a key that does not expire, else what show makes of
// the deadline.
func writeDeadline(c *command.Call, show func(at int64) int64) {
	o := c.Lookup(c.Key(1))
	switch {
	case o == nil:
		c.Reply.Int(-2)
	case o.Deadline() == object.NoDeadline:
		c.Reply.Int(-1)
	default:
		c.Reply.Int(show(o.Deadline()))
	}
}

// toSeconds rounds to the nearest second, as Redis does.
func toSeconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

// TTL key
func ttlSeconds(c *command.Call) {
	writeDeadline(c, func(at int64) int64 { return toSeconds(at - c.Access.Now()) })
}

// PTTL key
func ttlMilliseconds(c *command.Call) {
	writeDeadline(c, func(at int64) int64 { return at - c.Access.Now() })
}

// EXPIRETIME key
func expireTimeSeconds(c *command.Call) { writeDeadline(c, toSeconds) }

// PEXPIRETIME key
func expireTimeMilliseconds(c *command.Call) {
	writeDeadline(c, func(at int64) int64 { return at })
}
