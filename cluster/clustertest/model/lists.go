package model

import (
	"slices"
)

var listRows = []row{
	{
		name: "rpush", kind: list, draw: args(member),
		run: func(c *call) string { return c.push("right", c.args[2:]...) },
	},
	{
		name: "lpush", kind: list, draw: args(member, fresh),
		run: func(c *call) string { return c.push("left", c.args[2:]...) },
	},
	{name: "rpushx", kind: list, draw: args(fresh), run: func(c *call) string {
		if c.value() == nil {
			return "0"
		}
		return c.push("right", c.args[2])
	}},
	{name: "lpushx", kind: list, draw: args(fresh), run: func(c *call) string {
		if c.value() == nil {
			return "0"
		}
		return c.push("left", c.args[2])
	}},
	{name: "lpop", kind: list, run: func(c *call) string { return orNull(c.pop("left")) }},
	{name: "rpop", kind: list, run: func(c *call) string { return orNull(c.pop("right")) }},
	{name: "lmpop", kind: list, draw: func(s *Script) []string { return []string{"1", s.a, s.pick("left", "right")} },
		run: func(c *call) string {
			return c.popList(1)
		}},
	{name: "linsert", kind: list, draw: args(one("before", "after"), member, fresh), run: func(c *call) string {
		if c.value() == nil {
			return "0"
		}
		v := c.value()
		at := slices.Index(v.list, c.args[3])
		if at < 0 {
			return "-1"
		}
		if c.args[2] == "after" {
			at++
		}
		v.list = slices.Insert(v.list, at, c.args[4])
		return integer(len(v.list))
	}},
	{name: "lset", kind: list, draw: args(word("0"), fresh), run: func(c *call) string {
		if c.value() == nil {
			return failure("ERR")
		}
		c.value().list[0] = c.args[3]
		return ok
	}},
	{name: "lrem", kind: list, draw: args(one("0", "1", "-1"), member), run: func(c *call) string {
		n := 0
		for v := c.value(); v != nil && (n == 0 || c.args[2] == "0"); n++ {
			at := slices.Index(v.list, c.args[3])
			if at < 0 {
				break
			}
			for i := at + 1; i < len(v.list) && c.args[2] == "-1"; i++ {
				if v.list[i] == c.args[3] {
					at = i
				}
			}
			v.list = slices.Delete(v.list, at, at+1)
		}
		c.tidy(c.key())
		return integer(n)
	}},
	{name: "ltrim", kind: list, draw: args(one("0", "1"), one("-1", "-2", "2")), run: func(c *call) string {
		if v := c.value(); v != nil {
			end := c.number(3)
			if end < 0 {
				end += len(v.list)
			}
			from := min(c.number(2), len(v.list))
			v.list = slices.Clone(v.list[from:max(from, min(end+1, len(v.list)))])
		}
		c.tidy(c.key())
		return ok
	}},
	{name: "llen", kind: list, reads: true, run: func(c *call) string {
		if c.value() == nil {
			return "0"
		}
		return integer(len(c.value().list))
	}},
	{name: "lrange", kind: list, reads: true, draw: args(word("0"), word("-1")), run: func(c *call) string {
		if c.value() == nil {
			return array()
		}
		return array(c.value().list...)
	}},
}

func (c *call) push(end string, elements ...string) string {
	v := c.open(c.key())
	for _, e := range elements {
		if end == "left" {
			v.list = slices.Insert(v.list, 0, e)
		} else {
			v.list = append(v.list, e)
		}
	}
	return integer(len(v.list))
}

func (c *call) pop(end string) (element string, exists bool) {
	v := c.value()
	if v == nil {
		return "", false
	}
	if at := len(v.list) - 1; end == "right" {
		element, v.list = v.list[at], v.list[:at]
	} else {
		element, v.list = v.list[0], v.list[1:]
	}
	c.tidy(c.key())
	return element, true
}

// popList implements LMPOP and BLMPOP; at is the index of the numkeys argument.
func (c *call) popList(at int) string {
	end := c.args[at+2]
	c.args = []string{c.args[0], c.args[at+1]}
	if e, exists := c.pop(end); exists {
		return array(c.key(), array(e))
	}
	return null
}

// List commands that move elements or block.
var listMoveRows = []row{
	{name: "lmove", kind: list, draw: func(s *Script) []string {
		return both(s.pick("left", "right"), s.pick("left", "right"))(s)
	}, run: func(c *call) string {
		return c.move(c.args[3], c.args[4])
	}},
	{name: "rpoplpush", kind: list, draw: both(), run: func(c *call) string { return c.move("right", "left") }},
	{
		name: "blmove", kind: list, draw: both("left", "right", blockTimeout),
		run: func(c *call) string { return c.move("left", "right") },
	},
	{
		name: "brpoplpush", kind: list, draw: both(blockTimeout),
		run: func(c *call) string { return c.move("right", "left") },
	},
	{name: "blpop", kind: list, draw: args(word(blockTimeout)), run: func(c *call) string {
		if e, exists := c.pop("left"); exists {
			return array(c.key(), e)
		}
		return null
	}},
	{name: "brpop", kind: list, draw: args(word(blockTimeout)), run: func(c *call) string {
		if e, exists := c.pop("right"); exists {
			return array(c.key(), e)
		}
		return null
	}},
	{name: "blmpop", kind: list, draw: func(s *Script) []string {
		return []string{blockTimeout, "1", s.a, s.pick("left", "right")}
	}, run: func(c *call) string {
		return c.popList(2)
	}},
}

func (c *call) move(from, to string) string {
	e, exists := c.pop(from)
	if exists {
		(&call{keys: c.keys, args: c.args[1:]}).push(to, e)
	}
	return orNull(e, exists)
}
