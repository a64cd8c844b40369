package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// run is a body on its way through the coordinator, with one part for each slot and database of a step's keys.
type run struct {
	step    *Step
	body    engine.Body
	refused error // why the body was, the last time: a step without keys has no part that could tell
	parts   []*coordinator.Command
	done    func()
	later   func() // ends the run and calls done; made once

	// The memory of the parts.
	lists    mem.Arena[*coordinator.Command]
	commands mem.Arena[coordinator.Command]
	keys     mem.Arena[object.Key]
	args     mem.Arena[[]byte]
	names    mem.Arena[byte]
}

// run runs a body on the keys of a step. It returns true when that is over, like Start.
func (r *Runner) run(s *Step, body engine.Body, done func()) bool {
	if s.run == nil {
		s.run = &run{}
		s.run.later = s.run.endLater
	}
	u := s.run
	u.step, u.body, u.done = s, body, done
	u.divide()
	if !r.Coordinator.Together(u.parts, u, u.later) {
		return false
	}
	u.end()
	return true
}

// Run runs the body.
func (u *run) Run(access *engine.Access) {
	u.body.Run(access)
	u.refused = access.Refused()
}

func (u *run) endLater() {
	done := u.done
	u.end()
	done()
}

// end gives the step its outcome.
func (u *run) end() {
	s := u.step
	s.Err = nil
	if len(u.parts) == 0 {
		s.Err = u.refused
	}
	for _, part := range u.parts {
		if part.Err != nil && (s.Err == nil || !neverRan(part.Err)) {
			s.Err = part.Err
		}
	}
	u.body, u.refused, u.parts, u.done = nil, nil, nil, nil
	u.lists.Clear()
	u.commands.Clear()
	u.keys.Clear()
	u.args.Clear()
	u.names.Clear()
	if s.Happened != nil && (s.Err == nil || errors.Is(s.Err, coordinator.ErrNoQuorum) || errors.Is(s.Err, coordinator.ErrIndeterminate)) {
		s.Happened()
	}
}

// neverRan reports whether an error says that nothing was done.
func neverRan(err error) bool {
	return errors.Is(err, coordinator.ErrClusterDown) || errors.Is(err, coordinator.ErrNotReplica) || errors.Is(err, coordinator.ErrClosed)
}

// fewKeys is how many keys of a step are looked through for one of the same part.
const fewKeys = 32

// part is what the keys of a part have in common.
type part struct {
	slot object.Slot
	db   uint8
}

// divide makes a command of the keys of each slot and database.
func (u *run) divide() {
	keys := u.step.Keys
	var at map[part]*coordinator.Command // the parts, where keys may be of many
	if len(keys) > fewKeys {
		at = make(map[part]*coordinator.Command, len(keys))
	}
	u.parts = u.lists.Take(len(keys))[:0]
	of := u.lists.Take(len(keys))
	for i, key := range keys {
		of[i] = u.commandOf(part{key.Slot(), key.DB}, at)
		of[i].LastKey++
	}
	for _, c := range u.parts {
		c.Args, c.Known = u.args.Take(c.LastKey + 1)[:0], u.keys.Take(c.LastKey + 1)[:0]
	}
	for i, key := range keys {
		name := append(u.names.Take(len(key.Name))[:0], key.Name...)
		of[i].Args, of[i].Known = append(of[i].Args, name), append(of[i].Known, key)
	}
}

// commandOf finds the command of a part, or adds one without keys.
func (u *run) commandOf(p part, at map[part]*coordinator.Command) *coordinator.Command {
	if at == nil {
		if i := slices.IndexFunc(u.parts, func(c *coordinator.Command) bool { return c.Slot == p.slot && c.DB == p.db }); i >= 0 {
			return u.parts[i]
		}
	} else if c := at[p]; c != nil {
		return c
	}
	c := u.commands.New()
	c.Slot, c.DB, c.Mode, c.Quorum, c.By, c.Step, c.LastKey = p.slot, p.db, coordinator.Read, u.step.Quorum, u.step.By, 1, -1
	if !u.step.ReadOnly {
		c.Mode |= coordinator.Write
	}
	if u.parts = append(u.parts, c); at != nil {
		at[p] = c
	}
	return c
}
