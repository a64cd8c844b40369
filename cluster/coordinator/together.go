package coordinator

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Together runs a body on the keys of several commands, which are the parts of one step: one for each slot and
// database. No part is run by itself; each is planned, asked for, replicated and acknowledged like a command. The body
// runs only if every part may, and the step was done when no part has an error. It returns true when that is known;
// otherwise done is called once, later, from another goroutine.
//
// The caller sees to it that nobody else changes these keys meanwhile, or siblings come of it.
func (c *Coordinator) Together(parts []*Command, body engine.Body, done func()) bool {
	if c.replica.unsure.overdue() {
		ready := func(bool) {
			c.running.goOn(parts, done, func() {
				callIfFinished(c.begin(parts, body, false, done), done)
			})
		}
		if waits := c.replica.unsure.wait(parts, c.Settings().Timeout/2, ready); waits {
			return false
		}
	}
	return c.begin(parts, body, false, done)
}

// step is what a batch runs in place of its commands. It is used again with its batch.
type step struct {
	engine.Step
	b     *batch
	body  engine.Body
	parts []partOf
	of    map[partOf]int // the part that keys belong to, where there are more than fewParts; else nil
}

// fewParts is how many parts of a step are looked through for that of a key.
const fewParts = 32

// beginStep has the batch run a body on the keys of its commands.
func (b *batch) beginStep(parts []*Command, body engine.Body) {
	if b.spare == nil {
		b.spare = &step{b: b}
		b.spare.Body, b.spare.Part = b.spare, b.spare.part
	}
	s := b.spare
	b.step, s.body, s.parts, s.Tasks = s, body, s.parts[:0], s.Tasks[:0]
	for i, part := range parts {
		s.parts, s.Tasks = append(s.parts, partOf{part.Slot, part.DB}), append(s.Tasks, &b.ops[i].Task)
	}
	if len(parts) > fewParts {
		s.of = make(map[partOf]int, len(parts))
		for i, part := range s.parts {
			s.of[part] = i
		}
	}
}

// partOf is what the keys of a part have in common.
type partOf struct {
	slot object.Slot
	db   uint8
}

// part is engine.Step's.
func (s *step) part(key object.Key) int {
	slot := key.Slot()
	if s.of == nil {
		return slices.Index(s.parts, partOf{slot, key.DB})
	}
	if i, ok := s.of[partOf{slot, key.DB}]; ok {
		return i
	}
	return -1
}

// runStep runs the body of a step, behind what other replicas have more of its keys. Where one of its parts may not
// run, none does.
func (b *batch) runStep() {
	for i := range b.ops {
		if failed := b.ops[i].command.Err; failed != nil && !mutant.RunsInPart {
			for j := range b.ops {
				b.ops[j].fail(failed)
			}
			b.finish()
			return
		}
	}
	for _, m := range b.merges {
		b.tasks = append(b.tasks, &m.Task)
	}
	if len(b.merges) == 0 {
		b.takeStep()
		return
	}
	callIfFinished(b.c.Store.Do(b.tasks, b.takeStep), b.takeStep)
}

// takeStep goes on when that is merged.
func (b *batch) takeStep() {
	for _, m := range b.merges {
		if m.Err != nil { // the body would run without what it should see
			for i := range b.ops {
				b.ops[i].Err = m.Err
			}
			b.ran()
			return
		}
	}
	callIfFinished(b.c.Store.Together(&b.step.Step, b.resume), b.resume)
}

// Run runs the body on what this store holds, and on what it was told of keys that it stands in for.
func (s *step) Run(access *engine.Access) {
	for i := range s.b.ops {
		for _, m := range s.b.ops[i].read.overlay {
			m.Run(access)
		}
	}
	s.body.Run(access)
	for i := range s.b.ops {
		s.b.ops[i].noteLone(access)
	}
}

// entrusted is the bundle of a step, and the node that keeps it; empty for none.
type entrusted struct {
	keeper ring.NodeID
	id     uint64
}

// scatters reports whether the changes of a step go to different stores. mu is held.
func (b *batch) scatters() bool {
	var first []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		owners := o.owners()
		if first == nil {
			first = owners
		}
		if len(owners) != len(first) ||
			slices.ContainsFunc(owners, func(id ring.NodeID) bool { return !slices.Contains(first, id) }) {
			return true
		}
	}
	return false
}

// entrust has another node keep the changes of a step before they are replicated, unless every store gets all of them.
func (b *batch) entrust() {
	b.mu.Lock()
	if len(b.c.Ring().Nodes()) == 1 || !b.scatters() {
		b.mu.Unlock()
		b.replicate()
		return
	}
	id := b.c.lastBundle.Add(1)
	m := &message{b: binary.AppendUvarint(nil, id)}
	var keepers []ring.NodeID
	for i := range b.ops {
		o := &b.ops[i]
		if o.finished() || len(o.Changes) == 0 {
			continue
		}
		for j := range o.Changes {
			b.c.addChange(m, &o.Changes[j], effect{}, o.owners()...)
		}
		keepers = b.addKeepers(keepers, o)
	}
	b.mu.Unlock()
	if m.size() > mostBundled {
		keepers = nil
	}
	b.entrustTo(keepers, id, m)
}

// addKeepers adds nodes that can keep a bundle, up to as many as are tried. mu is held.
func (b *batch) addKeepers(keepers []ring.NodeID, o *op) []ring.NodeID {
	for _, id := range o.owners() {
		if id == b.c.Self || len(keepers) == keepersTried || slices.Contains(keepers, id) {
			continue
		}
		if peer := b.peer(id); peer.up && !peer.silent && b.c.Peers.SpeaksV20(string(id)) {
			keepers = append(keepers, id)
		}
	}
	return keepers
}

// entrustTo asks one after the other.
func (b *batch) entrustTo(keepers []ring.NodeID, id uint64, m *message) {
	if len(keepers) == 0 {
		b.replicate()
		return
	}
	keeper := keepers[0]
	patience := claimPatience*b.patience(keeper) + transport.Arrival(m.size())
	b.c.Peers.CallParts(string(keeper), KindBundle, 0, m.parts(nil), patience, func(reply transport.Reply) {
		if reply.Err != nil || reply.Status != StatusOK {
			b.entrustTo(keepers[1:], id, m)
			return
		}
		b.entrusted = entrusted{keeper, id}
		b.replicate()
	})
}

// release tells the keeper that all changes have their stores. Where that is not so it goes on keeping them.
func (e entrusted) release(b *batch) {
	if e.keeper == "" {
		return
	}
	for i := range b.ops {
		if b.ops[i].failed() {
			return
		}
	}
	b.c.Peers.CallParts(string(e.keeper), KindBundle, 0, [][]byte{binary.AppendUvarint(nil, e.id)}, b.settings.Timeout,
		func(transport.Reply) {})
}
