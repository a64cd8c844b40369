package coordinator

import (
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Together runs a body on the keys of several commands, which are the parts of one step: one for each slot and database. No part is run by
// itself; each is planned, asked for, replicated and acknowledged like a command. The body runs only if every part may, and the step was done when no part
// has an error. It returns true when that is known; otherwise done is called once, later, from another goroutine.
//
// The caller sees to it that nobody else changes these keys meanwhile, or siblings come of it.
func (c *Coordinator) Together(parts []*Command, body engine.Body, done func()) bool {
	if c.unsure.overdue() {
		ready := func(bool) {
			c.running.goOn(parts, done, func() {
				callIfFinished(c.begin(parts, body, false, done), done)
			})
		}
		if waits := c.unsure.wait(parts, c.Settings().Timeout/2, ready); waits {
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

// runStep runs the body of a step, behind what other replicas have more of its keys. Where one of its parts may not run, none does.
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
