package pipeline

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// MGET, EXISTS and TOUCH on keys of several slots are divided among their coordinators, and must still be of one
// moment. A step would see to that, but it keeps others from the keys and waits for the slowest node. So the parts are
// *glances*, which hold nothing:
//
//  1. Each part comes back with a stamp: a digest of the versions of its keys, and how long ago the latest of them was
//     written.
//  2. Where all were written well before the command began, all parts are of that moment.
//  3. Else the parts are asked for their stamps again. Where none has changed, all parts are of the moment between the
//     two rounds.
//  4. Else the command runs as a step.

// settledAfter is how long before a command a write must be for rule 2. It allows for clocks that differ, and for a
// commit that takes its time.
const settledAfter = 2 * time.Second

// optimisticReads is such commands that stand one behind the other in a pipeline. They share their rounds.
type optimisticReads struct {
	p     *pipeline
	began time.Time
	reads []optimisticRead
	sure  int // how many of them, from the first on, are of one moment
}

// optimisticRead is one of them.
type optimisticRead struct {
	command.Request
	parts  []command.Part
	first  int // of its parts, among the commands of the pipeline and those of the second round
	stamps []command.Stamp
	err    error
}

// readOptimistically runs the command that ended the segment, and those of its kind that follow.
func (p *pipeline) readOptimistically() flow {
	g := &optimisticReads{p: p, began: time.Now()}
	for g.add(p.request); p.used < p.segmentLimit() && p.mayJoin(); g.add(p.request) {
		args := p.batch[p.next]
		spec := p.h.Table().Find(args)
		if spec == nil || !spec.ReadsEachKey() || p.h.Refusal(p.s, spec, args) != "" || !spec.CrossesSlots(args) {
			break
		}
		p.next++
		p.set(spec, args, p.s.Quorum)
	}
	return g.round(p.commands[:p.used], g.judge)
}

// round runs commands in the cluster, and then the next stage.
func (g *optimisticReads) round(commands []*cluster.Command, next func() flow) flow {
	over := g.p.h.Cluster.Execute(commands, func() { g.p.resumeAfter(next()) })
	if !over {
		return suspended
	}
	return next()
}

// add gathers the parts of a command.
func (g *optimisticReads) add(r command.Request) {
	p := g.p
	read := optimisticRead{Request: r, parts: command.Split(r.Spec(), r.Args), first: p.used}
	for _, part := range read.parts {
		args := append(append(p.scratch.Args.Take(len(part.Args) + 1)[:0], command.StampedReadName), part.Args[1:]...)
		args = append(args, r.Args[0])
		c := p.add(p.h.Table().Find(args), args, part.Slot, r.Quorum)
		// the stamps tell when a write comes between its keys
		c.Mode = r.Spec().ModeFor(part.Args) | p.untouched(r.Spec())
	}
	g.reads = append(g.reads, read)
}

// judge takes the first round, and begins the second where that is needed.
func (g *optimisticReads) judge() flow {
	p, settled := g.p, true
	p.measure()
	young := time.Since(g.began) + settledAfter
	for ; g.sure < len(g.reads); g.sure++ {
		stamped := g.reads[g.sure].take(p.commands)
		if !stamped {
			break
		}
		for _, s := range g.reads[g.sure].stamps {
			settled = settled && s.Age > young
		}
	}
	if settled {
		return g.end()
	}
	again := make([]*cluster.Command, p.used)
	for i, c := range p.commands[:p.used] {
		args := append(p.scratch.Args.Take(len(c.Args))[:0], c.Args...)
		args[len(args)-1] = nil
		again[i] = p.add(p.h.Table().Find(args), args, c.Slot, c.Quorum)
		again[i].DB, again[i].Mode = c.DB, cluster.Read|cluster.Idempotent|cluster.Untouched
	}
	compare := func() flow {
		for i := 0; i < g.sure; i++ {
			if !g.reads[i].isStill(again) {
				g.sure = i
			}
		}
		return g.end()
	}
	return g.round(again, compare)
}

// take takes the replies of the first round. It reports false when a node does not know glances.
func (r *optimisticRead) take(commands []*cluster.Command) bool {
	r.stamps = make([]command.Stamp, len(r.parts))
	for i, c := range commands[r.first:][:len(r.parts)] {
		if c.Err != nil {
			r.err, r.stamps = c.Err, nil
			return true
		}
		var ok bool
		r.parts[i].Reply, r.stamps[i], ok = command.CutStamp(c.Reply)
		if !ok {
			return false
		}
	}
	return true
}

// isStill reports whether the second round has found what the first did.
func (r *optimisticRead) isStill(commands []*cluster.Command) bool {
	for i, c := range commands[r.first:][:len(r.stamps)] {
		if _, s, ok := command.CutStamp(c.Reply); c.Err != nil || !ok || s.Digest != r.stamps[i].Digest {
			return false
		}
	}
	return true
}

// end replies. A command that is not of one moment runs as a step, and so do those behind it: they must not show what
// is older.
func (g *optimisticReads) end() flow {
	p := g.p
	for i := range g.reads[:g.sure] {
		r := &g.reads[i]
		var reply []byte
		if r.err == nil {
			reply = command.MergeParts(r.Spec(), r.parts, p.s.Out.Proto)
		}
		p.request = r.Request
		p.reply(reply, r.err)
	}
	p.used = 0
	if g.sure == len(g.reads) {
		p.count()
		return proceed
	}
	go g.asTransactions()
	return suspended
}

// asTransactions runs the commands that are left.
func (g *optimisticReads) asTransactions() {
	p := g.p
	for _, read := range g.reads[g.sure:] {
		p.request = read.Request
		p.request.Ctx = p.s.Context()
		mark := len(p.s.Out.Buf)
		transaction.AtOnce(&p.request)
		p.replied(read.Spec(), mark)
	}
	p.count()
	p.resume()
}

// A node without others has all keys. So it need not divide a command that reads keys by their slots.

// readAtOnce is how many keys are looked up together: the processor's cache holds them until they are read.
const readAtOnce = 128

// reading is a command that only reads, as the store runs it.
type reading struct {
	*cluster.Command
	h *command.Handler
}

// Run runs the command.
func (r reading) Run(access *engine.Access) { r.h.Run(access, r.Command) }

// readSnapshot runs the command that ended the segment on a standalone node, without locks. When a write has come
// between its keys it runs as a transaction.
func (p *pipeline) readSnapshot() flow {
	spec, r := p.request.Spec(), p.request
	var parts []command.Part
	var happened []events.Event
	places := make([]int, len(r.Args)-1)
	for i := range places {
		places[i] = i
	}
	bodies := func(run func(engine.Body) bool) {
		for keys := range slices.Chunk(places, readAtOnce) {
			args := r.Args
			if len(keys) < len(places) {
				args = append(args[:1:1], args[1+keys[0]:][:len(keys)]...)
			}
			c := p.add(spec, args, object.SlotOf(args[1]), r.Quorum)
			if !run(reading{c, p.h}) {
				return
			}
			parts, happened = append(parts, command.Part{Reply: c.Reply, Keys: keys}), append(happened, c.Events...)
		}
	}
	done := p.h.Cluster.Here(bodies)
	p.used = 0
	if !done {
		return p.transact()
	}
	if len(happened) > 0 {
		p.h.Cluster.Happened(happened)
	}
	p.reply(command.MergeParts(spec, parts, p.s.Out.Proto), nil)
	p.count()
	return proceed
}
