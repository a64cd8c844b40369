package model

import (
	"strconv"
	"strings"
)

var hashRows = []row{
	{name: "hset", kind: hash, draw: args(member, small, member, small), run: hSet},
	{name: "hmset", kind: hash, draw: args(member, small), run: func(c *call) string {
		hSet(c)
		return ok
	}},
	{name: "hsetnx", kind: hash, draw: args(member, small), run: func(c *call) string {
		if _, exists := c.item(c.args[2]); exists {
			return "0"
		}
		return hSet(c)
	}},
	{
		name: "hincrby", kind: hash, draw: args(member, small),
		run: func(c *call) string { return c.addTo(c.args[2], c.number(3)) },
	},
	{
		name: "hincrbyfloat", kind: hash, draw: args(member, small),
		run: func(c *call) string { return c.addTo(c.args[2], c.number(3)) },
	},
	{
		name: "hdel", kind: hash, draw: args(member, member),
		run: func(c *call) string { return integer(c.remove(c.args[2:]...)) },
	},
	{name: "hexpire", kind: hash, draw: args(word(far), word("fields"), word("1"), member), run: hExpire},
	{name: "hpexpire", kind: hash, draw: args(word(far+"000"), word("fields"), word("1"), member), run: hExpire},
	{name: "hexpireat", kind: hash, draw: args(word("60000000000"), word("fields"), word("1"), member), run: hExpire},
	{
		name: "hpexpireat", kind: hash, draw: args(word("60000000000000"), word("fields"), word("1"), member),
		run: hExpire,
	},
	{name: "hpersist", kind: hash, draw: args(word("fields"), word("1"), member), run: func(c *call) string {
		field := c.args[4]
		if _, exists := c.item(field); !exists {
			return array("-2")
		}
		if v := c.value(); v.volatile[field] {
			delete(v.volatile, field)
			return array("1")
		}
		return array("-1")
	}},
	{
		name: "hget", kind: hash, reads: true, draw: args(member),
		run: func(c *call) string { return orNull(c.item(c.args[2])) },
	},
	{name: "hlen", kind: hash, reads: true, run: (*call).size},
	{name: "hgetall", kind: hash, reads: true, group: 2, run: func(c *call) string {
		var out []string
		if v := c.value(); v != nil {
			for _, field := range sortedKeys(v.items) {
				out = append(out, field+" "+v.items[field])
			}
		}
		return array(out...)
	}},
}

// item looks up a hash field, a score or a set member.
func (c *call) item(name string) (string, bool) {
	if c.value() == nil {
		return "", false
	}
	item, exists := c.value().items[name]
	return item, exists
}

// size returns the number of items in the key.
func (c *call) size() string {
	if c.value() == nil {
		return "0"
	}
	return integer(len(c.value().items))
}

// join adds members and returns how many were new.
func (c *call) join(members ...string) int {
	v := c.open(c.key())
	before := len(v.items)
	for _, m := range members {
		v.items[m] = ""
	}
	return len(v.items) - before
}

// remove removes items and returns how many existed.
func (c *call) remove(names ...string) (n int) {
	for _, name := range names {
		if _, exists := c.item(name); exists {
			delete(c.value().items, name)
			delete(c.value().volatile, name)
			n++
		}
	}
	c.tidy(c.key())
	return n
}

func hSet(c *call) string {
	v := c.open(c.key())
	before := len(v.items)
	for i := 2; i < len(c.args); i += 2 {
		v.items[c.args[i]] = c.args[i+1]
		delete(v.volatile, c.args[i])
	}
	return integer(len(v.items) - before)
}

// addTo increments an item; a missing item counts as 0.
func (c *call) addTo(name string, n int) string {
	old, _ := c.item(name)
	v := c.open(c.key())
	number, _ := strconv.Atoi(old)
	v.items[name] = integer(number + n)
	return v.items[name]
}

func hExpire(c *call) string {
	field := c.args[5]
	if _, exists := c.item(field); !exists {
		return array("-2")
	}
	c.value().volatile[field] = true
	return array("1")
}

var setRows = []row{
	{
		name: "sadd", kind: set, draw: args(member, member),
		run: func(c *call) string { return integer(c.join(c.args[2:]...)) },
	},
	{
		name: "srem", kind: set, draw: args(member, member),
		run: func(c *call) string { return integer(c.remove(c.args[2:]...)) },
	},
	{name: "spop", kind: set, chooses: true, run: func(c *call) string {
		if c.value() == nil {
			return null
		}
		members := sortedKeys(c.value().items)
		if c.remove(c.got) == 0 {
			return "one of " + strings.Join(members, ", ")
		}
		return c.got
	}},
	{name: "smove", kind: set, draw: func(s *Script) []string { return both(s.member())(s) },
		run: func(c *call) string {
			if c.remove(c.args[3]) == 0 {
				return "0"
			}
			c.open(c.args[2]).items[c.args[3]] = ""
			return "1"
		}},
	{name: "sunionstore", kind: set, draw: combined, run: combine(func(in, of int) bool { return in > 0 })},
	{name: "sinterstore", kind: set, draw: combined, run: combine(func(in, of int) bool { return in == of })},
	{name: "sdiffstore", kind: set, draw: combined, run: func(c *call) string {
		out := &value{items: map[string]string{}, volatile: map[string]bool{}}
		if first := c.keys[c.args[2]]; first != nil {
			for m := range first.items {
				if other := c.keys[c.args[3]]; other == nil || !has(other, m) {
					out.items[m] = ""
				}
			}
		}
		return c.store(out)
	}},
	{name: "scard", kind: set, reads: true, run: (*call).size},
	{name: "sismember", kind: set, reads: true, draw: args(member), run: func(c *call) string {
		_, exists := c.item(c.args[2])
		return flag(exists)
	}},
	{name: "smembers", kind: set, reads: true, group: 1, run: func(c *call) string {
		if c.value() == nil {
			return array()
		}
		return array(sortedKeys(c.value().items)...)
	}},
}

func has(v *value, item string) bool {
	_, exists := v.items[item]
	return exists
}

// combined generates a destination key followed by both keys.
func combined(s *Script) []string { return append([]string{s.key()}, both()(s)...) }

// combine stores the members that are in enough of the source sets.
func combine(enough func(in, of int) bool) func(*call) string {
	return func(c *call) string {
		count := map[string]int{}
		for _, key := range c.args[2:] {
			if v := c.keys[key]; v != nil {
				for m := range v.items {
					count[m]++
				}
			}
		}
		out := &value{items: map[string]string{}, volatile: map[string]bool{}}
		for m, in := range count {
			if enough(in, len(c.args)-2) {
				out.items[m] = ""
			}
		}
		return c.store(out)
	}
}

// store puts a collection in the key and returns its size.
func (c *call) store(v *value) string {
	c.keys[c.key()] = v
	c.tidy(c.key())
	return integer(len(v.items) + len(v.list))
}
