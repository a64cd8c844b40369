package data

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// groupCommands change only the consumer groups, the last ID or the settings of a stream. As in Redis, that neither
// aborts WATCH nor invalidates caches.
var groupCommands = map[string]bool{
	"xack": true, "xclaim": true, "xautoclaim": true, "xgroup": true, "kindred.xreadgroup": true,
	"xnack": true, "xsetid": true, "xcfgset": true, "xidmprecord": true, "kindred.xreadclaim": true,
}

// WithWatchRules makes the commands on consumer groups invisible to WATCH and to client-side caches.
func WithWatchRules(specs []command.Spec) []command.Spec {
	for i := range specs {
		s := &specs[i]
		if !groupCommands[s.Name] {
			continue
		}
		hideFromWatch(s)
		for j := range s.Subcommands {
			hideFromWatch(&s.Subcommands[j])
		}
	}
	return specs
}

func hideFromWatch(s *command.Spec) {
	run, first := s.Run, s.FirstKey
	if run == nil {
		return
	}
	s.Run = func(c *command.Call) {
		key := c.Key(first)
		before := touches(c, key)
		run(c)
		markUnwatched(c, key, before)
	}
}

// markUnwatched hides what a command has written to a stream since touches from WATCH and from client-side caches.
func markUnwatched(c *command.Call, key object.Key, since int) {
	if e := c.Access.Edited(key); e != nil {
		e.MarkUnwatched(since)
	}
}

// touches returns the number of changes that the transaction has made to a key so far, for markRedundant.
func touches(c *command.Call, key object.Key) int {
	if e := c.Access.Edited(key); e != nil {
		return e.Touches()
	}
	return 0
}

// markRedundant declares that what a command has written to a key since touches changes nothing for clients, so it
// neither aborts WATCH nor invalidates caches.
func markRedundant(c *command.Call, key object.Key, since int) {
	if e := c.Access.Edited(key); e != nil {
		e.MarkRedundant(since)
	}
}

// countChanges declares how many elements of a key a command has changed, for rdb_changes_since_last_save. A key
// counts as one change without it.
func countChanges[N int | int64](c *command.Call, key object.Key, n N) {
	if e := c.Access.Edited(key); e != nil && n > 0 {
		e.Count(int(n))
	}
}
