package model

// Bit commands, and HyperLogLog commands, which count exactly with this few members.
var bitRows = []row{
	{name: "setbit", kind: text, draw: args(word("7"), one("0", "1")), run: func(c *call) string {
		v := c.open(c.key())
		if v.text == "" {
			v.text = "\x00"
		}
		first, bit := v.text[0], byte(c.number(3))
		v.text = string([]byte{first&^1 | bit}) + v.text[1:]
		return integer(int(first & 1))
	}},
	{name: "bitfield", kind: text, draw: args(word("set"), word("u8"), word("0"), one("51", "52")),
		run: func(c *call) string {
			v := c.open(c.key())
			if v.text == "" {
				v.text = "\x00"
			}
			first := v.text[0]
			v.text = string([]byte{byte(c.number(5))}) + v.text[1:]
			return array(integer(int(first)))
		}},
	{name: "bitop", kind: text, draw: func(s *Script) []string { return append([]string{"or"}, both()(s)...) },
		run: func(c *call) string {
			from := c.keys[c.args[3]]
			delete(c.keys, c.args[2])
			if from == nil {
				return "0"
			}
			c.keys[c.args[2]] = &value{text: from.text}
			return integer(len(from.text))
		}},
}

var sketchRows = []row{
	{name: "pfadd", kind: sketch, draw: args(member, member), run: func(c *call) string {
		made := c.value() == nil
		return flag(c.join(c.args[2:]...) > 0 || made)
	}},
	{name: "pfmerge", kind: sketch, draw: both(), run: func(c *call) string {
		from := c.keys[c.args[2]]
		c.open(c.key())
		if from != nil {
			c.join(sortedKeys(from.items)...)
		}
		return ok
	}},
	{name: "pfcount", kind: sketch, reads: true, run: (*call).size},
}
