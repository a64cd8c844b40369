package model

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// keys is the state of a script's keys. A key without an entry does not exist.
type keys map[string]*value

// value is what a key holds; a collection is never empty.
type value struct {
	text string // of a string
	list []string
	// items are the fields of a hash, the scores of a sorted set, the members of a set, and the entries of a stream.
	items map[string]string
	// volatile is the set of hash fields that have a deadline.
	volatile map[string]bool
	// group is the consumer group of a stream.
	group *group
	// expires is the key's deadline, or nil if it has none.
	expires *span
}

// span is an interval that contains the unknown time of an event.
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
	own.list, own.items, own.volatile = slices.Clone(v.list), maps.Clone(v.items), maps.Clone(v.volatile)
	if v.group != nil {
		own.group = &group{v.group.last, maps.Clone(v.group.pending)}
	}
	return &own
}

// call is one command being applied to the model.
type call struct {
	keys  keys
	args  []string      // its name first
	at    span          // from request to reply
	delay time.Duration // how much later it may take effect
	got   string        // the actual reply, for nondeterministic commands
	// unknown means that the model cannot determine the state, for example because a deadline passed during the
	// command.
	unknown bool
}

// expire removes the keys whose deadline has passed.
func (c *call) expire() {
	for name, v := range c.keys {
		switch {
		case v.expires == nil || c.at.to < v.expires.from:
		case c.at.from > v.expires.to:
			delete(c.keys, name)
		default:
			c.unknown = true
		}
	}
}

// arg returns argument n, or "" if there is none.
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

// open returns the value of a key, creating it if necessary.
func (c *call) open(key string) *value {
	v := c.keys[key]
	if v == nil {
		v = &value{items: map[string]string{}, volatile: map[string]bool{}}
		c.keys[key] = v
	}
	return v
}

// tidy removes a key that holds an empty collection.
func (c *call) tidy(key string) {
	if v := c.keys[key]; v != nil && len(v.list)+len(v.items) == 0 {
		delete(c.keys, key)
	}
}

// Replies, in the format of Op.Reply.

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

// failure returns an error reply. Only its code is compared.
func failure(code string) string { return errorPrefix + code }

const errorPrefix = "(error) "

// orNull returns text if it exists, and the null reply otherwise.
func orNull(text string, exists bool) string {
	if exists {
		return text
	}
	return null
}

func sortedKeys(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
