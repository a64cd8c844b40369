package cli

import (
	"cmp"
	"fmt"
)

// compareStream compares entries, counters and consumer groups. It leaves out what a replica of Redis does not share
// with its master either: idle times, and the entries-read and lag of groups.
func (p *probe) compareStream() *mismatch {
	entries := func(start string, count int) []any { return []any{"XRANGE", p.name, start, "+", "COUNT", count} }
	if m := p.compareByID("entry", entries, summary); m != nil {
		return m
	}
	a, b := p.both("XINFO", "STREAM", p.name)
	for _, name := range []string{"last-generated-id", "max-deleted-entry-id", "entries-added"} {
		m := differ(name, field(a, name), field(b, name))
		if m != nil && field(a, name) != nil { // Redis 6 has only the first
			return m
		}
	}
	a, b = p.both("XINFO", "GROUPS", p.name)
	if m := namedDiffer("group", "last-delivered-id", a, b); m != nil {
		return m
	}
	for _, group := range array(a) {
		if m := p.compareGroup(field(group, "name")); m != nil {
			m.what = "group " + summary(field(group, "name")) + ", " + m.what
			return m
		}
	}
	return nil
}

func (p *probe) compareGroup(group any) *mismatch {
	pending := func(start string, count int) []any { return []any{"XPENDING", p.name, group, start, "+", count} }
	delivery := func(entry any) string {
		if entry == nil {
			return missing
		}
		return fmt.Sprintf("%s for %s, deliveries %s", raw(at(entry, 0)), summary(at(entry, 1)), raw(at(entry, 3)))
	}
	if m := p.compareByID("pending entry", pending, delivery); m != nil {
		return m
	}
	a, b := p.both("XINFO", "CONSUMERS", p.name, group)
	return namedDiffer("consumer", "pending", a, b)
}

// compareByID compares two sequences of entries that begin with their IDs, a page at a time.
func (p *probe) compareByID(noun string, page func(start string, count int) []any, text func(any) string) *mismatch {
	for start, count := "-", firstPage; ; {
		a, b := p.both(page(start, count)...)
		for i := range max(len(array(a)), len(array(b))) {
			if x, y := text(at(a, i)), text(at(b, i)); x != y {
				return &mismatch{noun, x, y}
			}
		}
		last := raw(at(at(a, count-1), 0))
		if last == "" || last == lastStreamID {
			return nil
		}
		start, count = "("+last, nextPage(count, a)
	}
}

// lastStreamID is the one ID that no range can start after.
const lastStreamID = "18446744073709551615-18446744073709551615"

// namedDiffer compares one property of groups or consumers, which the replies list in any order.
func namedDiffer(noun, property string, ofRedis, ofKindred any) *mismatch {
	var names []any
	var byName [sides]map[string]string
	for side, reply := range [sides]any{ofRedis, ofKindred} {
		byName[side] = map[string]string{}
		for _, item := range array(reply) {
			names = append(names, field(item, "name"))
			byName[side][raw(field(item, "name"))] = property + " " + raw(field(item, property))
		}
	}
	for _, name := range names {
		if a, b := byName[redisSide][raw(name)], byName[kindredSide][raw(name)]; a != b {
			return &mismatch{noun + " " + summary(name), cmp.Or(a, missing), cmp.Or(b, missing)}
		}
	}
	return nil
}
