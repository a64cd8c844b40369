package model

import (
	"slices"
	"strconv"
	"strings"
)

var scoreRows = []row{
	{name: "zadd", kind: scores, draw: func(s *Script) []string {
		out := append([]string{s.key()}, strings.Fields(s.pick("", "", "nx", "xx", "gt ch", "ch"))...)
		return append(out, s.small(), s.member(), s.small(), s.member())
	}, run: zAdd},
	{
		name: "zincrby", kind: scores, draw: args(small, member),
		run: func(c *call) string { return c.addTo(c.args[3], c.number(2)) },
	},
	{
		name: "zrem", kind: scores, draw: args(member, member),
		run: func(c *call) string { return integer(c.remove(c.args[2:]...)) },
	},
	{name: "zpopmin", kind: scores, run: func(c *call) string { return array(c.popScore("min")...) }},
	{name: "zpopmax", kind: scores, run: func(c *call) string { return array(c.popScore("max")...) }},
	{name: "zmpop", kind: scores, draw: func(s *Script) []string { return []string{"1", s.a, s.pick("min", "max")} },
		run: func(c *call) string {
			return c.popMany(1)
		}},
	{
		name: "bzpopmin", kind: scores, draw: args(word(blockTimeout)),
		run: func(c *call) string { return c.awaited(c.popScore("min")) },
	},
	{
		name: "bzpopmax", kind: scores, draw: args(word(blockTimeout)),
		run: func(c *call) string { return c.awaited(c.popScore("max")) },
	},
	{name: "bzmpop", kind: scores, draw: func(s *Script) []string {
		return []string{blockTimeout, "1", s.a, s.pick("min", "max")}
	}, run: func(c *call) string {
		return c.popMany(2)
	}},
	{name: "zremrangebyrank", kind: scores, draw: args(word("0"), one("0", "1")), run: func(c *call) string {
		members := c.ranked()
		return integer(c.remove(members[:min(len(members), c.number(3)+1)]...))
	}},
	{name: "zremrangebyscore", kind: scores, draw: args(word("1"), small), run: func(c *call) string {
		return integer(c.remove(c.scored(1, c.number(3))...))
	}},
	{
		name: "zremrangebylex", kind: scores, draw: args(word("-"), word("+")),
		run: func(c *call) string { return integer(c.remove(c.ranked()...)) },
	},
	{name: "zcard", kind: scores, reads: true, run: (*call).size},
	{
		name: "zscore", kind: scores, reads: true, draw: args(member),
		run: func(c *call) string { return orNull(c.item(c.args[2])) },
	},
	{name: "zrange", kind: scores, reads: true, draw: args(word("0"), word("-1"), word("withscores")),
		run: func(c *call) string {
			var out []string
			for _, m := range c.ranked() {
				out = append(out, m, c.value().items[m])
			}
			return array(out...)
		}},
}

// blockTimeout is the timeout of blocking commands, in seconds.
const blockTimeout = "0.05"

func zAdd(c *call) string {
	rest, options := c.args[2:], ""
	for ; len(rest)%2 == 1 || !isNumber(rest[0]); rest = rest[1:] {
		options += rest[0]
	}
	added, changed := 0, 0
	for i := 0; i < len(rest); i += 2 {
		old, exists := c.item(rest[i+1])
		n, _ := strconv.Atoi(rest[i])
		before, _ := strconv.Atoi(old)
		if options == "nx" && exists || options == "xx" && !exists || options == "gtch" && exists && n <= before {
			continue
		}
		c.open(c.key()).items[rest[i+1]] = rest[i]
		if !exists {
			added++
		} else if n != before {
			changed++
		}
	}
	if strings.HasSuffix(options, "ch") {
		return integer(added + changed)
	}
	return integer(added)
}

func isNumber(s string) bool {
	_, err := strconv.Atoi(s)
	return err == nil
}

// ranked returns the members of a sorted set in order.
func (c *call) ranked() []string {
	if c.value() == nil {
		return nil
	}
	items := c.value().items
	out := sortedKeys(items)
	slices.SortStableFunc(out, func(a, b string) int {
		x, _ := strconv.Atoi(items[a])
		y, _ := strconv.Atoi(items[b])
		return x - y
	})
	return out
}

// scored returns the members whose scores are in the range.
func (c *call) scored(from, to int) (out []string) {
	for _, m := range c.ranked() {
		if n, _ := strconv.Atoi(c.value().items[m]); n >= from && n <= to {
			out = append(out, m)
		}
	}
	return out
}

// popScore takes a member from one end, and returns it and its score.
func (c *call) popScore(end string) []string {
	members := c.ranked()
	if len(members) == 0 {
		return nil
	}
	m := members[0]
	if end == "max" {
		m = members[len(members)-1]
	}
	score := c.value().items[m]
	c.remove(m)
	return []string{m, score}
}

// awaited returns the reply of a blocking pop, which includes the key.
func (c *call) awaited(taken []string) string {
	if taken == nil {
		return null
	}
	return array(append([]string{c.key()}, taken...)...)
}

// popMany implements ZMPOP and BZMPOP; at is the index of the numkeys argument.
func (c *call) popMany(at int) string {
	end := c.args[at+2]
	c.args = []string{c.args[0], c.args[at+1]}
	if taken := c.popScore(end); taken != nil {
		return array(c.key(), array(array(taken...)))
	}
	return null
}

// Sorted set commands that store their result, and geo commands.
var scoreStoreRows = []row{
	{name: "zrangestore", kind: scores, draw: both("0", "0"), run: func(c *call) string {
		from := &call{keys: c.keys, args: c.args[1:]}
		out := &value{items: map[string]string{}, volatile: map[string]bool{}}
		if members := from.ranked(); len(members) > 0 {
			out.items[members[0]] = from.value().items[members[0]]
		}
		return c.store(out)
	}},
	{name: "zunionstore", kind: scores, draw: summed, run: zCombine(func(in, of int) bool { return in > 0 })},
	{name: "zinterstore", kind: scores, draw: summed, run: zCombine(func(in, of int) bool { return in == of })},
	{name: "zdiffstore", kind: scores, draw: summed, run: func(c *call) string {
		out := &value{items: map[string]string{}, volatile: map[string]bool{}}
		if first := c.keys[c.args[3]]; first != nil {
			for m, score := range first.items {
				if other := c.keys[c.args[4]]; other == nil || !has(other, m) {
					out.items[m] = score
				}
			}
		}
		return c.store(out)
	}},
	{name: "geoadd", kind: geo, draw: func(s *Script) []string {
		m := s.member()
		return []string{s.key(), coordinate[m], coordinate[m], m}
	}, run: func(c *call) string { return integer(c.join(c.args[4])) }},
	{name: "geosearchstore", kind: geo, draw: both("fromlonlat", "1", "1", "byradius", "1000", "km"), run: geoStore},
	{name: "georadius", kind: geo, draw: func(s *Script) []string {
		return []string{s.a, "1", "1", "1000", "km", "store", s.b}
	}, run: func(c *call) string {
		c.args = []string{c.args[0], c.args[7], c.args[1]}
		return geoStore(c)
	}},
	{name: "zcount", kind: geo, reads: true, draw: args(word("-inf"), word("+inf")), run: (*call).size},
}

// coordinate is each member's longitude and latitude. All members are close to each other.
var coordinate = map[string]string{"a": "1", "b": "2", "c": "3"}

// geoStore stores all members, since all are within the radius.
func geoStore(c *call) string {
	out := &value{items: map[string]string{}, volatile: map[string]bool{}}
	if from := c.keys[c.args[2]]; from != nil {
		for m := range from.items {
			out.items[m] = ""
		}
	}
	return c.store(out)
}

// summed generates a destination key, numkeys and both keys.
func summed(s *Script) []string { return append([]string{s.key(), "2"}, both()(s)...) }

func zCombine(enough func(in, of int) bool) func(*call) string {
	return func(c *call) string {
		count, sum := map[string]int{}, map[string]int{}
		for _, key := range c.args[3:] {
			if v := c.keys[key]; v != nil {
				for m, score := range v.items {
					n, _ := strconv.Atoi(score)
					count[m]++
					sum[m] += n
				}
			}
		}
		out := &value{items: map[string]string{}, volatile: map[string]bool{}}
		for m, in := range count {
			if enough(in, 2) {
				out.items[m] = integer(sum[m])
			}
		}
		return c.store(out)
	}
}
