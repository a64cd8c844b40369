package model

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// keys is what the keys of a script hold. A key that is missing holds nothing.
type keys map[string]*value

// value is what a key holds; a collection is never empty.
type value struct {
	text string // of a string
	list []string
	// items are the fields of a hash, the scores of a sorted set, the members of a set, and the entries of a stream.
	items map[string]string
	// brief are the fields of a hash that have a deadline.
	brief map[string]bool
	// group is the consumer group of a stream.
	group *group
	// expires is when the key does; nil for never.
	expires *span
}

// span is when something happened, at some moment from the first to the second.
type span struct{ from, to time.Duration }

func (k keys) clone() keys {
	out := keys{}
	for name, v := range k {
		out[name] = v.clone()
	}
	return out
}

func (v *value) clone() *value {
	own := *v
	own.list, own.items, own.brief = slices.Clone(v.list), maps.Clone(v.items), maps.Clone(v.brief)
	if v.group != nil {
		own.group = &group{v.group.last, maps.Clone(v.group.pending)}
	}
	return &own
}

// call is one command on its way through the model.
type call struct {
	keys keys
	args []string      // its name first
	at   span          // from when it was sent to when it was answered
	late time.Duration // how much later it may happen
	got  string        // what was answered, for commands that may choose
	// unsure says that the model cannot tell what the keys hold: a deadline has passed just then.
	unsure bool
}

// expire forgets the keys whose deadline has passed.
func (c *call) expire() {
	for name, v := range c.keys {
		switch {
		case v.expires == nil || c.at.to < v.expires.from:
		case c.at.from > v.expires.to:
			delete(c.keys, name)
		default:
			c.unsure = true
		}
	}
}

// arg is an argument, empty when there are not so many.
func (c *call) arg(n int) string {
	if n < len(c.args) {
		return c.args[n]
	}
	return ""
}

func (c *call) number(n int) int {
	v, _ := strconv.Atoi(c.arg(n))
	return v
}

// key is the first key.
func (c *call) key() string { return c.args[1] }

func (c *call) value() *value { return c.keys[c.key()] }

// open is what a key holds, made when it holds nothing.
func (c *call) open(key string) *value {
	v := c.keys[key]
	if v == nil {
		v = &value{items: map[string]string{}, brief: map[string]bool{}}
		c.keys[key] = v
	}
	return v
}

// tidy forgets a collection that is empty.
func (c *call) tidy(key string) {
	if v := c.keys[key]; v != nil && len(v.list)+len(v.items) == 0 {
		delete(c.keys, key)
	}
}

// Replies, as Step has them.

const (
	null = "(nil)"
	ok   = "OK"
)

func integer(n int) string { return strconv.Itoa(n) }

func flag(yes bool) string {
	if yes {
		return "1"
	}
	return "0"
}

func array(elements ...string) string { return "[" + strings.Join(elements, " ") + "]" }

// failure is an error, of which only the first word is compared.
func failure(code string) string { return errorMark + code }

const errorMark = "(error) "

// orNull is a reply, or null where there is nothing to tell.
func orNull(text string, there bool) string {
	if there {
		return text
	}
	return null
}

func sortedKeys(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
