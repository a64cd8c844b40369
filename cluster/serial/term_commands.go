package serial

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// runsAlone reports whether a request's commands cannot share a run with those of others.
func (p *pending) runsAlone() bool { return p.alone || p.retry }

// runCommands runs the commands of the batch as one function, so that each key has one change. If that would block, or
// fails, each request runs again alone.
func (b *batch) runCommands() {
	if len(b.toRun) == 0 {
		return
	}
	run := b.newRun()
	requests := slices.DeleteFunc(b.toRun, func(p *pending) bool {
		if b.isStale(p.id) || b.state.hasResult(p.id) { // a retry has overtaken it
			b.fail(statusUnknown, p)
			return true
		}
		run.add(p, p.commands)
		return false
	})
	if err := run.propose(b.s.Store.TryPropose); err != nil || sizeOf(run.Changes) > b.s.maxChanges() {
		for _, p := range requests {
			p.alone = true
		}
		b.queue = append(requests, b.queue...)
		b.schedule()
		return
	}
	b.addRun(run)
	for _, p := range requests {
		b.addResult(p, p.commands, run.Changes)
	}
}

func (t *term) isStale(id requestID) bool {
	return t.state.belowFloor(id) && !mutant.Breaks("ignores-floor")
}

func (b *batch) addRun(run *commandRun) {
	b.addChanges(run.Changes, true)
	b.newest, b.runs = max(b.newest, run.ended), append(b.runs, run)
}

// addResult adds a request of which some commands have run. A retry needs an entry even if it changes nothing, so that
// an earlier attempt cannot take effect afterwards.
func (b *batch) addResult(p *pending, commands []*coordinator.Command, changes []engine.Proposal) {
	b.requests, p.wrote = append(b.requests, p), changes
	if p.id != (requestID{}) && (len(changes) > 0 || (p.retry && !mutant.Breaks("idle-retry-unrecorded"))) {
		b.state.record(p.request, commands)
		b.needsEntry = true
	}
}

// runAlone locks a request's slots, runs its commands on a worker, and queues it again with their changes.
func (t *term) runAlone(p *pending) {
	if t.isStale(p.id) {
		t.fail(statusUnknown, p)
		return
	}
	if p.call != nil && p.alone {
		p.call.KeepAlive()
	}
	run := t.newRun()
	p.stalled = false
	resetOutcomes(p.commands)
	run.add(p, t.state.recall(p.id, p.commands))
	p.recalled, p.lock = len(run.commands) < len(p.commands), t.newLock(requestID{}, p.slots)
	started := t.s.start(func() {
		if err := run.runSlowly(); err != nil {
			t.resume(p, (*term).abstain)
		} else {
			p.run = run
			t.resume(p, (*term).enqueue)
		}
	})
	if !started {
		t.fail(statusNotDone, p)
	}
}

// abstain refuses a request that another node may be able to run, and makes way for that node.
func (t *term) abstain(p *pending) {
	t.abstains = time.Now().Add(2 * silentTicks * t.s.tick())
	t.release(p.lock)
	t.fail(statusNotDone, p)
}

// commandRun is the function that runs commands in order.
type commandRun struct {
	t            *term
	node         causal.Node
	lacksSpace   bool
	commands     []*coordinator.Command
	quorumSerial map[object.Key]bool // the keys of commands under QUORUM SERIAL

	refused *coordinator.Command // the one that failed the latest run
	engine.Proposed
	ended  causal.Time // follows the changes; 0 without any
	events []pubsub.Event
}

func (t *term) newRun() *commandRun {
	return &commandRun{t: t, node: t.dotNode(), lacksSpace: t.lacksSpace()}
}

func (r *commandRun) add(p *pending, commands []*coordinator.Command) {
	s := r.t.s
	if !p.counted {
		p.counted, p.phase = true, s.InFlight.Begin()
	}
	first := !s.ordinary || r.t.Primaries[0] == s.Self
	for i, c := range commands {
		c.Mode, c.AtFirstPrimary = c.Mode&^coordinator.Paged|coordinator.Read, first
		if c.Late() {
			c.Err = coordinator.ErrLate
		}
		if c.Quorum.Strict == ring.Serial {
			r.noteQuorumSerial(c)
		}
		if r.t.misdirected(c) {
			leaveUnordered(commands[i:])
		}
	}
	r.commands = append(r.commands, commands...)
}

func (r *commandRun) noteQuorumSerial(c *coordinator.Command) {
	if r.quorumSerial == nil {
		r.quorumSerial = map[object.Key]bool{}
	}
	for key := range c.Keys {
		r.quorumSerial[key] = true
	}
}

func (r *commandRun) propose(how func(engine.Proposer) (engine.Proposed, error)) (err error) {
	r.ended = 0
	if r.Proposed, err = how(r); len(r.Changes) > 0 {
		r.ended, err = r.t.s.Store.Timestamp()
	}
	return err
}

// runSlowly computes the changes. A command that the store refuses gets that error, and the others run again.
func (r *commandRun) runSlowly() error {
	for s := r.t.s; ; {
		err := r.propose(s.Store.Propose)
		if key, found := s.oversized(r.Changes, err); found {
			r.refused, err = r.largestWriteOf(key), errTooLarge
		}
		switch {
		case err == nil || r.refused == nil:
			return err
		case s.leavesUnordered(err):
			leaveUnordered(r.commands[slices.Index(r.commands, r.refused):])
		case isLocal(err) && (!r.lacksSpace || !errors.Is(err, engine.ErrDiskFull)):
			return err
		default:
			r.refused.Reply, r.refused.Err = r.refused.Reply[:0], err
		}
	}
}

// leaveUnordered refuses the first command, and the later ones of its slot, which must not overtake it.
func leaveUnordered(commands []*coordinator.Command) {
	for _, c := range commands {
		if c.Slot == commands[0].Slot {
			c.Reply, c.Err = c.Reply[:0], coordinator.ErrUnordered
		}
	}
}

// largestWriteOf returns the first command with the longest arguments among those that may have changed a key. For a
// key that only expiry has changed, that is a read.
func (r *commandRun) largestWriteOf(key object.Key) (largest *coordinator.Command) {
	most := -1
	for _, c := range r.commands {
		size := 0
		if c.Mode&coordinator.Write != 0 {
			size = c.Size()
		}
		if c.Err == nil && size > most && slices.Contains(slices.Collect(c.Keys), key) {
			largest, most = c, size
		}
	}
	return largest
}

// isLocal reports whether an error is caused by this node rather than by the command, so that another may succeed.
func isLocal(err error) bool {
	return errors.Is(err, engine.ErrFailed) || errors.Is(err, engine.ErrDiskFull) || errors.Is(err, causal.ErrDrift)
}

// NodeOf implements engine.Proposer.
func (r *commandRun) NodeOf(key object.Key) causal.Node {
	return r.t.s.nodeOf(key, r.node, r.quorumSerial[key])
}

// Exclusive implements engine.Proposer.
func (r *commandRun) Exclusive(key object.Key) bool { return r.t.s.allowsPatches(key) }

// Keys implements engine.Keyed.
func (r *commandRun) Keys(yield func(object.Key) bool) {
	(&request{commands: r.commands}).allKeys(yield)
}

// DryRuns implements engine.DryRunner.
func (r *commandRun) DryRuns(to *engine.DryRuns) {
	for _, c := range r.commands {
		c.AddDryRuns(to, r.t.s.Runner)
	}
}

// Run implements engine.Func.
func (r *commandRun) Run(access *engine.Access) {
	s := r.t.s
	r.events, r.refused = nil, nil
	access.SetReplicasFull(r.lacksSpace)
	for _, c := range r.commands {
		if c.Err != nil {
			continue
		}
		// The sweeper's command removes a bounded part, which fits in an entry even if all expired fields do not.
		if c.Mode&coordinator.Replay == 0 && string(c.Args[0]) != coordinator.ExpireName {
			for key := range c.Keys {
				r.events = s.removeExpired(r.events, access, key)
			}
		}
		c.Reply = c.Reply[:0]
		access.NextCommand()
		s.Runner.Run(access, c)
		if access.Refused() != nil {
			r.refused = c
			return
		}
		r.events = append(r.events, c.Events...)
	}
}

// removeExpired deletes what has expired of a serial key, and appends the events. Merely hiding it would let a node
// with a slower clock show it again.
func (s *Service) removeExpired(events []pubsub.Event, access *engine.Access, key object.Key) []pubsub.Event {
	if s.ordinary || mutant.Breaks("expiry-not-written") {
		return events
	}
	for isDue(access, key) && access.Refused() == nil && !s.KeepsExpired() {
		c := s.ExpireCommand(key)
		access.NextCommand()
		s.Runner.Run(access, c)
		events = append(events, c.Events...)
	}
	return events
}

func isDue(access *engine.Access, key object.Key) bool {
	o := access.Raw(key)
	if o == nil || o.Tombstone() {
		return false
	}
	field := kind.NextFieldDeadline(o)
	return o.Expired(access.ExpiryTime()) || (field != object.NoDeadline && field <= access.ExpiryTime())
}
