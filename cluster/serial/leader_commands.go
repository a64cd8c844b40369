package serial

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// runCommands runs the commands of several origins, and commits their changes as one entry. They run on a worker if
// their keys must be read from a quorum, or the store finds them expensive.
func (t *term) runCommands(batch []*pending, done func(error)) {
	run, size := &commandRun{term: t, batch: batch, done: done}, 0
	for _, p := range batch {
		if t.entry.sessionOf(p.id.store).id.number < p.id.number {
			run.commands, size = append(run.commands, p.commands...), size+p.size()
		}
	}
	for _, c := range run.commands {
		c.Mode, c.AtFirstPrimary = c.Mode&^coordinator.Paged|coordinator.Read, true
		for key := range c.Keys {
			run.keys = append(run.keys, key)
		}
	}
	run.keys = distinct(run.keys)
	if size <= largeEntry && t.owns(run.keys) {
		if changes, err := t.s.Store.TryPropose(run, t.inScope); err == nil && sizeOf(changes) <= maxChanges {
			run.commit(changes)
			return
		}
	}
	t.s.resume(func() {
		if changes, err := run.runSlowly(); err != nil {
			fail(batch, statusNotDone)
			done(err)
		} else {
			run.commit(changes)
		}
	})
}

func (t *term) inScope(key object.Key) bool { return key.Slot() == t.slot }

// commit commits the changes of the commands, and answers their requests.
func (r *commandRun) commit(changes []engine.Proposal) {
	next, responses := r.entry.withResults(r.batch, changes)
	r.finish(next, func(err error) {
		defer r.done(err)
		if err != nil {
			fail(r.batch, failureOf(next))
			return
		}
		r.s.PublishEvents(r.events)
		for i, p := range r.batch {
			p.respond(responses[i])
		}
	})
}

// failureOf returns the status of requests after finish has failed for an entry, which may be nil.
func failureOf(proposed *entry) status {
	if proposed == nil {
		return statusNotDone
	}
	return statusUnknown
}

// withResults returns the entry for a batch that has run, or nil if it needs none, and the responses. A retry gets a
// session even if it changes nothing, so that an earlier attempt cannot take effect afterwards.
func (e *entry) withResults(batch []*pending, changes []engine.Proposal) (*entry, []response) {
	next, needed := e.next(), len(changes) > 0
	next.changes = changes
	responses := make([]response, len(batch))
	for i, p := range batch {
		switch known := e.sessionOf(p.id.store); {
		case known.id == p.id:
			responses[i].payload = known.reply
		case known.id.number > p.id.number:
			responses[i].status = statusUnknown
		default:
			responses[i].payload = coordinator.AppendOutcomes(nil, p.commands)
			if writes(p.commands) {
				next.record(p.id, responses[i].payload)
				needed = needed || (p.retry && !mutant.Breaks("idle-retry-unrecorded"))
			}
		}
	}
	if !needed {
		return nil, responses
	}
	return next, responses
}

// commandRun is the txn function that runs commands in order.
type commandRun struct {
	*term
	batch    []*pending
	done     func(error)
	commands []*coordinator.Command
	keys     []object.Key
	refused  *coordinator.Command // the one that failed the latest run
	events   []pubsub.Event
}

// runSlowly returns the changes of the commands. One that the store refuses gets that error, and the others run again.
func (r *commandRun) runSlowly() ([]engine.Proposal, error) {
	if err := r.refresh(r.keys); err != nil {
		return nil, err
	}
	for {
		changes, err := r.s.Store.Propose(r, r.inScope)
		if key, found := oversized(changes); found {
			r.refused, err = r.largestWriteOf(key), errTooLarge
		}
		if err == nil || r.refused == nil || isLocal(err) {
			return changes, err
		}
		r.refused.Err = err
	}
}

// largestWriteOf returns the command with the longest arguments among those that may have changed a key. For a key that
// only expiry has changed, that is a read.
func (r *commandRun) largestWriteOf(key object.Key) (largest *coordinator.Command) {
	most := 0
	for _, c := range r.commands {
		size := 0
		for i := 0; c.Mode&coordinator.Write != 0 && i < len(c.Args); i++ {
			size += len(c.Args[i])
		}
		if c.Err == nil && size >= most && slices.Contains(slices.Collect(c.Keys), key) {
			largest, most = c, size
		}
	}
	return largest
}

// isLocal reports whether an error is caused by this node rather than by the command, so that another may succeed.
func isLocal(err error) bool {
	return errors.Is(err, engine.ErrFailed) || errors.Is(err, engine.ErrDiskFull) || errors.Is(err, causal.ErrDrift)
}

// Run implements engine.Func.
func (r *commandRun) Run(access *engine.Access) {
	r.events, r.refused = nil, nil
	anyLeft := slices.ContainsFunc(r.commands, func(c *coordinator.Command) bool { return c.Err == nil })
	if anyLeft && !replays(r.commands) {
		r.events = r.s.removeExpired(access, r.keys)
	}
	for _, c := range r.commands {
		if access.Refused() != nil {
			return
		}
		if c.Err != nil {
			continue
		}
		r.refused, c.Reply = c, c.Reply[:0]
		access.NextCommand()
		r.s.Runner.Run(access, c)
		r.events = append(r.events, c.Events...)
	}
	if access.Refused() == nil {
		r.refused = nil
	}
}

// removeExpired deletes what has expired of the keys. Merely hiding it would let a node with a slower clock show it
// again.
func (s *Service) removeExpired(access *engine.Access, keys []object.Key) (list []pubsub.Event) {
	for _, key := range keys {
		for isDue(access, key) && access.Refused() == nil && !s.KeepsExpired() && !mutant.Breaks("expiry-not-written") {
			c := s.ExpireCommand(key)
			access.NextCommand()
			s.Runner.Run(access, c)
			list = append(list, c.Events...)
		}
	}
	return list
}

func isDue(access *engine.Access, key object.Key) bool {
	o := access.Raw(key)
	if o == nil || o.Tombstone() {
		return false
	}
	field := kind.NextFieldDeadline(o)
	return o.Expired(access.ExpiryTime()) || (field != object.NoDeadline && field <= access.ExpiryTime())
}
