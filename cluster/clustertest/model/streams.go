package model

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Stream commands. The client chooses the entry IDs, which increase across both keys.
var streamRows = []row{
	{name: "xadd", kind: stream, draw: func(s *Script) []string {
		return []string{s.key(), entryID(s.count), "f", s.small()}
	}, run: func(c *call) string {
		c.open(c.key()).items[c.args[2]] = c.args[4]
		return c.args[2]
	}},
	{name: "xdel", kind: stream, draw: args(earlier), run: func(c *call) string {
		_, exists := c.item(c.args[2])
		if exists {
			delete(c.value().items, c.args[2])
		}
		return flag(exists)
	}},
	{name: "xtrim", kind: stream, draw: args(word("maxlen"), word("1")), run: func(c *call) string {
		ids := c.entries()
		n := max(len(ids)-1, 0)
		for _, id := range ids[:n] {
			delete(c.value().items, id)
		}
		return integer(n)
	}},
	{name: "xlen", kind: stream, reads: true, run: (*call).size},
	{name: "xrange", kind: stream, reads: true, draw: args(word("-"), word("+")), run: func(c *call) string {
		return c.show(c.entries()...)
	}},
	{name: "xsetid", kind: stream, draw: func(s *Script) []string { return []string{s.key(), entryID(s.count)} },
		run: func(c *call) string {
			if c.value() == nil {
				return failure("ERR")
			}
			return ok
		}},
}

func entryID(n int) string { return fmt.Sprint(n, "-1") }

// earlier generates a recent ID, which may or may not exist.
func earlier(s *Script) string { return entryID(max(1, s.count-s.rng.IntN(5))) }

// entries are the IDs of a stream, in order.
func (c *call) entries() []string {
	if c.value() == nil {
		return nil
	}
	return inOrder(c.value().items)
}

func inOrder(entries map[string]string) []string {
	ids := sortedKeys(entries)
	slices.SortFunc(ids, func(a, b string) int { return number(a) - number(b) })
	return ids
}

// number is the first part of an ID.
func number(id string) int {
	n, _ := strconv.Atoi(strings.TrimSuffix(id, "-1"))
	return n
}

func (c *call) show(ids ...string) string {
	var out []string
	for _, id := range ids {
		out = append(out, array(id, array("f", c.value().items[id])))
	}
	return array(out...)
}

// group is the state of a consumer group.
type group struct {
	last    int               // the last delivered entry
	pending map[string]string // the consumer of each pending entry
}

var noGroup = failure("NOGROUP")

// Streams have one group, g, and two consumers.
var groupRows = []row{
	{name: "xgroup", kind: stream, draw: func(s *Script) []string {
		if s.rng.IntN(4) == 0 {
			return []string{"destroy", s.a, "g"}
		}
		return []string{"create", s.a, "g", "0", "mkstream"}
	}, run: func(c *call) string {
		v := c.keys[c.args[2]]
		switch {
		case c.args[1] == "destroy" && v == nil:
			return failure("ERR")
		case c.args[1] == "destroy":
			had := v.group != nil
			v.group = nil
			return flag(had)
		case v != nil && v.group != nil:
			return failure("BUSYGROUP")
		}
		c.open(c.args[2]).group = &group{pending: map[string]string{}}
		return ok
	}},
	{name: "xreadgroup", kind: stream, draw: func(s *Script) []string {
		return []string{"group", "g", s.pick("x", "y"), "count", "1", "streams", s.a, ">"}
	}, run: func(c *call) string {
		g := c.groupOf(c.args[7])
		if g == nil {
			return noGroup
		}
		v := c.keys[c.args[7]]
		for _, id := range inOrder(v.items) {
			if number(id) > g.last {
				g.last, g.pending[id] = number(id), c.args[3]
				return array(array(c.args[7], (&call{keys: c.keys, args: c.args[6:]}).show(id)))
			}
		}
		return null
	}},
	{name: "xack", kind: stream, draw: args(word("g"), earlier), run: func(c *call) string {
		g := c.groupOf(c.key())
		if g == nil || g.pending[c.args[3]] == "" {
			return "0"
		}
		delete(g.pending, c.args[3])
		return "1"
	}},
	{name: "xclaim", kind: stream, draw: args(word("g"), one("x", "y"), word("0"), earlier), run: func(c *call) string {
		g, id := c.groupOf(c.key()), c.args[5]
		if g == nil {
			return noGroup
		}
		if g.pending[id] == "" {
			return array()
		}
		if _, exists := c.item(id); !exists {
			delete(g.pending, id)
			return array()
		}
		g.pending[id] = c.args[3]
		return c.show(id)
	}},
	{name: "xautoclaim", kind: stream, draw: args(word("g"), one("x", "y"), word("0"), word("0")),
		run: func(c *call) string {
			g := c.groupOf(c.key())
			if g == nil {
				return noGroup
			}
			var exists, gone []string
			for _, id := range inOrder(g.pending) {
				if _, ok := c.item(id); ok {
					g.pending[id] = c.args[3]
					exists = append(exists, id)
				} else {
					delete(g.pending, id)
					gone = append(gone, id)
				}
			}
			return array("0-0", c.show(exists...), array(gone...))
		}},
	{name: "xpending", kind: stream, reads: true, draw: args(word("g")), run: func(c *call) string {
		g := c.groupOf(c.key())
		if g == nil {
			return noGroup
		}
		ids := inOrder(g.pending)
		if len(ids) == 0 {
			return array("0", null, null, null)
		}
		count := map[string]int{}
		for _, of := range g.pending {
			count[of]++
		}
		var each []string
		for _, of := range slices.Sorted(maps.Keys(count)) {
			each = append(each, array(of, integer(count[of])))
		}
		return array(integer(len(ids)), ids[0], ids[len(ids)-1], array(each...))
	}},
}

func (c *call) groupOf(key string) *group {
	if v := c.keys[key]; v != nil {
		return v.group
	}
	return nil
}
