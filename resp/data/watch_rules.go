package data

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// groupCommands change only the consumer groups and the last ID of a stream. As in Redis, that does not abort WATCH.
var groupCommands = map[string]bool{
	"xack": true, "xclaim": true, "xautoclaim": true, "xgroup": true, "kindred.xreadgroup": true,
	"xnack": true, "xsetid": true,
}

// WithWatchRules makes the commands on consumer groups invisible to WATCH.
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
		if e := c.Access.Edited(key); e != nil {
			e.MarkUnwatched(before)
		}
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
