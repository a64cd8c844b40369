package model

import (
	"strconv"
	"strings"
	"time"
)

// far is a TTL, in seconds, that outlasts every run.
const far = "100000"

// Commands on keys of any type.
var keyRows = []row{
	{name: "del", draw: func(s *Script) []string { return []string{s.a, s.b}[:1+s.rng.IntN(2)] }, run: del},
	{name: "unlink", run: del},
	{name: "expire", draw: args(word(far)), run: expire(time.Second)},
	{name: "pexpire", draw: args(one("60", "200", far+"000")), run: expire(time.Millisecond)},
	{name: "expireat", draw: args(word("60000000000")), run: expireAt},
	{name: "pexpireat", draw: args(word("60000000000000")), run: expireAt},
	{name: "persist", run: func(c *call) string {
		v := c.value()
		had := v != nil && v.expires != nil
		if had {
			v.expires = nil
		}
		return flag(had)
	}},
	{name: "rename", draw: both(), run: func(c *call) string {
		if c.value() == nil {
			return failure("ERR")
		}
		c.keys[c.args[2]] = c.value()
		delete(c.keys, c.key())
		return ok
	}},
	{name: "renamenx", draw: both(), run: func(c *call) string {
		if c.value() == nil {
			return failure("ERR")
		}
		if c.keys[c.args[2]] != nil {
			return "0"
		}
		c.keys[c.args[2]] = c.value()
		delete(c.keys, c.key())
		return "1"
	}},
	{name: "copy", draw: func(s *Script) []string { return append(both()(s), []string{"replace"}[:s.rng.IntN(2)]...) },
		run: func(c *call) string {
			if c.value() == nil || c.keys[c.args[2]] != nil && c.arg(3) == "" {
				return "0"
			}
			c.keys[c.args[2]] = c.value().clone()
			return "1"
		}},
	{name: "exists", reads: true, run: func(c *call) string { return flag(c.value() != nil) }},
	{name: "ttl", reads: true, run: func(c *call) string {
		switch v := c.value(); {
		case v == nil:
			return "-2"
		case v.expires == nil:
			return "-1"
		}
		if left, err := strconv.Atoi(c.got); err == nil && left >= 0 {
			return c.got
		}
		return "a time"
	}},
}

func del(c *call) string {
	n := 0
	for _, key := range c.args[1:] {
		if c.keys[key] != nil {
			delete(c.keys, key)
			n++
		}
	}
	return integer(n)
}

func expire(unit time.Duration) func(*call) string {
	return func(c *call) string {
		if c.value() != nil {
			c.value().expires = c.after(time.Duration(c.number(2)) * unit)
		}
		return flag(c.value() != nil)
	}
}

// after returns the interval in which a TTL of d that this command sets can expire. Nodes read their clocks in whole
// milliseconds, so it can expire one millisecond early.
func (c *call) after(d time.Duration) *span {
	return &span{c.at.from + d - time.Millisecond, c.at.to + c.delay + d + maxSkew}
}

// maxSkew is the maximum difference between the nodes' clocks.
const maxSkew = 20 * time.Millisecond

func expireAt(c *call) string {
	if c.value() != nil {
		c.value().expires = c.after(1000 * time.Hour)
	}
	return flag(c.value() != nil)
}

// String commands. Most values are numbers, and appending digits yields another number.
var textRows = []row{
	{name: "set", kind: text, draw: func(s *Script) []string {
		out := []string{s.key(), s.small() + s.small()}
		return append(out,
			strings.Fields(s.pick("", "", "", "nx", "xx", "get", "keepttl", "ex "+far, "px 100", "nx get"))...)
	}, run: setText},
	{name: "setnx", kind: text, draw: args(small), run: func(c *call) string {
		if c.value() != nil {
			return "0"
		}
		c.write(c.args[2])
		return "1"
	}},
	{name: "setex", kind: text, draw: args(word(far), small), run: setFor(time.Second)},
	{name: "psetex", kind: text, draw: args(one("100", far+"000"), small), run: setFor(time.Millisecond)},
	{name: "getset", kind: text, draw: args(small), run: func(c *call) string {
		old := c.read()
		c.write(c.args[2])
		return old
	}},
	{name: "getdel", kind: text, run: func(c *call) string {
		old := c.read()
		delete(c.keys, c.key())
		return old
	}},
	{name: "getex", kind: text, draw: func(s *Script) []string {
		return append([]string{s.key()}, strings.Fields(s.pick("persist", "ex "+far))...)
	}, run: func(c *call) string {
		if v := c.value(); v != nil && c.args[2] == "persist" {
			v.expires = nil
		} else if v != nil {
			v.expires = c.after(time.Duration(c.number(3)) * time.Second)
		}
		return c.read()
	}},
	{name: "append", kind: text, draw: args(small), run: func(c *call) string {
		v := c.open(c.key())
		v.text += c.args[2]
		return integer(len(v.text))
	}},
	{name: "setrange", kind: text, draw: args(word("0"), small), run: func(c *call) string {
		v := c.open(c.key())
		v.text = c.args[3] + v.text[min(len(v.text), len(c.args[3])):]
		return integer(len(v.text))
	}},
	{name: "incr", kind: text, run: func(c *call) string { return c.add(1) }},
	{name: "decr", kind: text, run: func(c *call) string { return c.add(-1) }},
	{name: "incrby", kind: text, draw: args(small), run: func(c *call) string { return c.add(c.number(2)) }},
	{name: "decrby", kind: text, draw: args(small), run: func(c *call) string { return c.add(-c.number(2)) }},
	{name: "incrbyfloat", kind: text, draw: args(small), run: func(c *call) string {
		if len(c.text()) > 15 { // it would be rounded
			c.unknown = true
		}
		if n, err := strconv.Atoi(c.text()); err == nil { // 03 is a float, and no integer
			c.value().text = integer(n)
		}
		return c.add(c.number(2))
	}},
	{name: "mset", kind: text, draw: func(s *Script) []string { return []string{s.a, s.small(), s.b, s.small()} },
		run: func(c *call) string {
			for i := 1; i < len(c.args); i += 2 {
				c.keys[c.args[i]] = &value{text: c.args[i+1]}
			}
			return ok
		}},
	{name: "msetnx", kind: text, draw: func(s *Script) []string { return []string{s.a, s.small(), s.b, s.small()} },
		run: func(c *call) string {
			for i := 1; i < len(c.args); i += 2 {
				if c.keys[c.args[i]] != nil {
					return "0"
				}
			}
			for i := 1; i < len(c.args); i += 2 {
				c.keys[c.args[i]] = &value{text: c.args[i+1]}
			}
			return "1"
		}},
	{name: "get", kind: text, reads: true, run: (*call).read},
	{name: "strlen", kind: text, reads: true, run: func(c *call) string { return integer(len(c.text())) }},
}

func (c *call) text() string {
	if v := c.value(); v != nil {
		return v.text
	}
	return ""
}

func (c *call) read() string { return orNull(c.text(), c.value() != nil) }

func (c *call) write(text string) { c.keys[c.key()] = &value{text: text} }

// add adds to a number, and keeps the deadline.
func (c *call) add(n int) string {
	old := 0
	if c.value() != nil {
		var err error
		if old, err = strconv.Atoi(c.text()); err != nil || strconv.Itoa(old) != c.text() {
			return failure("ERR")
		}
	}
	v := c.open(c.key())
	v.text = integer(old + n)
	return v.text
}

func setFor(unit time.Duration) func(*call) string {
	return func(c *call) string {
		c.write(c.args[3])
		c.value().expires = c.after(time.Duration(c.number(2)) * unit)
		return ok
	}
}

func setText(c *call) string {
	options := " " + strings.Join(c.args[3:], " ")
	old := c.read()
	reply := ok
	if strings.Contains(options, " get") {
		reply = old
	}
	exists := c.value() != nil
	if strings.Contains(options, " nx") && exists || strings.Contains(options, " xx") && !exists {
		if strings.Contains(options, " get") {
			return old
		}
		return null
	}
	var deadline *span
	if strings.Contains(options, " keepttl") && c.value() != nil {
		deadline = c.value().expires
	}
	switch c.arg(3) {
	case "ex":
		deadline = c.after(time.Duration(c.number(4)) * time.Second)
	case "px":
		deadline = c.after(time.Duration(c.number(4)) * time.Millisecond)
	}
	c.write(c.args[2])
	c.value().expires = deadline
	return reply
}
