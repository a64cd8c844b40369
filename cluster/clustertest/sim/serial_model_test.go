package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// keyGroup is the common prefix of keys that are used together. Each group's history is checked on its own.
type keyGroup string

// key returns the name of a key. Those with the same index share a slot, also with other groups.
func (g keyGroup) key(name string, i int) string { return fmt.Sprintf("%s{%d}%s", g, i, name) }

// groupSlots is the number of slots of a group.
const groupSlots = 3

// groupState is the model of a group's keys.
type groupState [groupSlots]struct {
	counter, field, score, entries int
	lock, list                     string // each element of the list is followed by a space
	member                         bool
}

// serialCommand is a command, and its effect and reply in the model.
type serialCommand struct {
	words []string
	apply func(*groupState) any
}

func (c serialCommand) isRead() bool {
	return slices.Contains([]string{"get", "mget", "hget", "zscore", "xlen", "scard", "lrange"}, c.words[0])
}

func orNil(s string) any {
	if s == "" || s == "0" {
		return nil
	}
	return s
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

func pop(list *string) (element string) {
	element, *list, _ = strings.Cut(*list, " ")
	return element
}

// The scripts of serial clients. The second finds a key as it runs.
const (
	lockScript  = "if redis.call('set', KEYS[1], ARGV[1], 'nx') then return redis.call('incr', KEYS[2]) end"
	countScript = "redis.call('xadd', ARGV[1], '*', 'n', redis.call('incr', KEYS[1])) " +
		"return redis.call('xlen', ARGV[1])"
)

// draw returns a random command. unique is a value that no other command uses.
func (g keyGroup) draw(rng *rand.Rand, unique string) serialCommand {
	i, j := rng.IntN(groupSlots), rng.IntN(groupSlots)
	counter, lock, list, set := g.key("n", i), g.key("lock", i), g.key("list", i), g.key("set", i)
	return pick(rng, []serialCommand{
		{[]string{"incr", counter}, func(s *groupState) any { s[i].counter++; return s[i].counter }},
		{[]string{"hincrby", g.key("h", i), "f", "1"}, func(s *groupState) any { s[i].field++; return s[i].field }},
		{[]string{"zincrby", g.key("z", i), "1", "m"}, func(s *groupState) any { s[i].score++; return s[i].score }},
		{[]string{"set", lock, unique}, func(s *groupState) any { s[i].lock = unique; return "OK" }},
		{[]string{"get", lock}, func(s *groupState) any { return orNil(s[i].lock) }},
		{[]string{"getdel", lock}, func(s *groupState) any { return orNil(pop(&s[i].lock)) }},
		{[]string{"lpop", list}, func(s *groupState) any { return orNil(pop(&s[i].list)) }},
		{[]string{"rpush", list, unique}, func(s *groupState) any {
			s[i].list += unique + " "
			return strings.Count(s[i].list, " ")
		}},
		{[]string{"lmove", list, g.key("list", j), "left", "right"}, func(s *groupState) any {
			element := pop(&s[i].list)
			if element != "" {
				s[j].list += element + " "
			}
			return orNil(element)
		}},
		{[]string{[]string{"sadd", "srem"}[j%2], set, "m"}, func(s *groupState) any {
			before := s[i].member
			s[i].member = j%2 == 0
			return oneIf(before != s[i].member)
		}},
		{[]string{"mget", counter, g.key("lock", j)}, func(s *groupState) any {
			return []any{orNil(strconv.Itoa(s[i].counter)), orNil(s[j].lock)}
		}},
		{[]string{"eval", lockScript, "2", lock, g.key("n", j), unique}, func(s *groupState) any {
			if s[i].lock != "" {
				return nil
			}
			s[i].lock = unique
			s[j].counter++
			return s[j].counter
		}},
		{[]string{"eval", countScript, "1", counter, g.key("x", j)}, func(s *groupState) any {
			s[i].counter++
			s[j].entries++
			return s[j].entries
		}},
	}...)
}

// readAll returns commands that read every key of the group.
func (g keyGroup) readAll() (all []serialCommand) {
	for i := range groupSlots {
		all = append(all, []serialCommand{
			{[]string{"get", g.key("n", i)}, func(s *groupState) any { return orNil(strconv.Itoa(s[i].counter)) }},
			{[]string{"hget", g.key("h", i), "f"}, func(s *groupState) any { return orNil(strconv.Itoa(s[i].field)) }},
			{[]string{"zscore", g.key("z", i), "m"}, func(s *groupState) any {
				return orNil(strconv.Itoa(s[i].score))
			}},
			{[]string{"xlen", g.key("x", i)}, func(s *groupState) any { return s[i].entries }},
			{[]string{"scard", g.key("set", i)}, func(s *groupState) any { return oneIf(s[i].member) }},
			{[]string{"get", g.key("lock", i)}, func(s *groupState) any { return orNil(s[i].lock) }},
			{[]string{"lrange", g.key("list", i), "0", "-1"}, func(s *groupState) any {
				return strings.Fields(s[i].list)
			}},
		}...)
	}
	return all
}

// showReply formats a decoded reply as fmt.Sprint does the model's.
func showReply(reply any) string {
	switch r := reply.(type) {
	case []byte:
		return string(r)
	case []any:
		shown := make([]string, len(r))
		for i := range r {
			shown[i] = showReply(r[i])
		}
		return fmt.Sprint(shown)
	}
	return fmt.Sprint(reply)
}

// serialModel takes a list of commands, which run atomically. The output is their replies, or nil if that is unknown.
var serialModel = porcupine.Model{
	Init: func() any { return groupState{} },
	Step: func(state, input, output any) (bool, any) {
		s := state.(groupState)
		var replies []any
		for _, c := range input.([]serialCommand) {
			replies = append(replies, c.apply(&s))
		}
		return output == nil || output == fmt.Sprint(replies), s
	},
}
