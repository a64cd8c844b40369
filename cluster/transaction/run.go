package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// run is one execution of a transaction by the coordinator, with one part per slot and database. On a standalone
// node it has a single part.
type run struct {
	txn     *Txn
	fn      engine.Func
	refused error // why the last run aborted: a transaction without keys has no part to report that
	parts   []*coordinator.Command
	done    func()
	later   func() // endLater, bound once

	// Memory for the parts.
	lists    mem.Arena[*coordinator.Command]
	commands mem.Arena[coordinator.Command]
	keys     mem.Arena[object.Key]
	args     mem.Arena[[]byte]
	names    mem.Arena[byte]
}

// run executes fn on the keys of a transaction. Its result and done are as in Start.
func (r *Runner) run(s *Txn, fn engine.Func, done func()) bool {
	if s.run == nil {
		s.run = &run{}
		s.run.later = s.run.endLater
	}
	u := s.run
	u.txn, u.fn, u.done, u.refused = s, fn, done, nil
	if finished := u.execute(r.Coordinator); !finished {
		return false
	}
	u.end()
	return true
}

func (u *run) execute(c *coordinator.Coordinator) bool {
	if table := c.StandaloneRing(); table != nil && len(u.txn.Keys) > 0 {
		whole := u.newCommand()
		whole.Known, u.parts = u.txn.Keys, append(u.lists.Take(1)[:0], whole)
		return c.ExecuteStandalone(table, u.parts, u, u.later)
	}
	u.divide()
	return c.ExecuteTxn(u.parts, u, u.later)
}

// Run implements engine.Func.
func (u *run) Run(access *engine.Access) {
	u.fn.Run(access)
	u.refused = access.Refused()
}

func (u *run) endLater() {
	done := u.done
	u.end()
	done()
}

// end sets the transaction's outcome.
func (u *run) end() {
	s := u.txn
	s.Err = coordinator.OutcomeOf(u.parts)
	if len(u.parts) == 0 {
		s.Err = u.refused
	}
	u.fn, u.parts, u.done = nil, nil, nil
	u.lists.Clear()
	u.commands.Clear()
	u.keys.Clear()
	u.args.Clear()
	u.names.Clear()
	if s.OnCommit != nil &&
		(s.Err == nil || errors.Is(s.Err, coordinator.ErrNoQuorum) || errors.Is(s.Err, coordinator.ErrIndeterminate)) {
		s.OnCommit()
	}
}

// fewKeys is the number of keys up to which parts are found by linear search.
const fewKeys = 32

// part identifies a part of a transaction.
type part struct {
	slot object.Slot
	db   uint8
}

// divide builds one command for the keys of each slot and database.
func (u *run) divide() {
	keys := u.txn.Keys
	var at map[part]*coordinator.Command // index of the parts; nil for few keys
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

// commandOf returns the command of a part, adding an empty one if needed.
func (u *run) commandOf(p part, at map[part]*coordinator.Command) *coordinator.Command {
	if at == nil {
		i := slices.IndexFunc(u.parts, func(c *coordinator.Command) bool { return c.Slot == p.slot && c.DB == p.db })
		if i >= 0 {
			return u.parts[i]
		}
	} else if c := at[p]; c != nil {
		return c
	}
	c := u.newCommand()
	c.Slot, c.DB = p.slot, p.db
	u.parts = append(u.parts, c)
	if at != nil {
		at[p] = c
	}
	return c
}

// newCommand returns a part without keys.
func (u *run) newCommand() *coordinator.Command {
	c := u.commands.New()
	c.Mode, c.Quorum, c.By = coordinator.Read, u.txn.Quorum, u.txn.By
	c.KeyStep, c.LastKey = 1, -1
	if !u.txn.ReadOnly {
		c.Mode |= coordinator.Write
	}
	if u.txn.Blind {
		c.Mode |= coordinator.Blind
	}
	return c
}
