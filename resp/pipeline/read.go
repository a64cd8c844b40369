package pipeline

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// MGET, EXISTS and TOUCH on keys of several slots must see one snapshot. They normally run as a transaction without
// locks. That needs healthy nodes, the default quorum, and small or local keys. Otherwise they are split among
// coordinators as an optimistic read, since locks would wait for the slowest node:
//
//   1. Each part returns a stamp: a digest of its keys' versions, and the age of the latest write to them.
//   2. If every write is well older than the start of the command, the parts are a snapshot as of that start.
//   3. Otherwise a second round fetches the stamps again. If none changed, the parts are a snapshot as of a time
//      between the rounds.
//   4. Otherwise the command runs as a transaction.

// stableAfter is how much older than the command a write must be for rule 2. It allows for clock skew and slow commits.
const stableAfter = 2 * time.Second

// optimisticReads is a run of consecutive such commands in a pipeline. They share their rounds.
type optimisticReads struct {
	p          *pipeline
	began      time.Time
	reads      []optimisticRead
	consistent int // how many leading reads have seen a snapshot
}

// optimisticRead is one command of an optimisticReads.
type optimisticRead struct {
	command.Request
	parts  []command.Part
	first  int // index of its first part among the commands of each round
	stamps []command.Stamp
	err    error
}

// readValidated runs the command that ended the segment, and those like it that follow, as a transaction that the
// cluster validates. Where it cannot, they are split.
func (p *pipeline) readValidated() flow {
	if p.h.Cluster.ValidatesReads(p.request.Quorum, len(p.request.Args)-1) && !p.h.Cluster.Regions().Routes() {
		p.gatherBatch()
	}
	if len(p.shared.Requests) == 0 {
		return p.readOptimistically()
	}
	return p.startBatch()
}

// readOptimistically runs the command that ended the segment, with the multi-slot reads that directly follow it.
func (p *pipeline) readOptimistically() flow {
	g := &optimisticReads{p: p, began: time.Now()}
	for g.add(p.request); p.used < p.segmentLimit() && p.mayJoin(); g.add(p.request) {
		args := p.batch[p.next]
		spec := p.h.Table().Find(args)
		if spec == nil || !spec.ReadsEachKey() || !p.accepts(p.batch[p.next:][:1]) || !spec.CrossesSlots(args) ||
			p.h.Cluster.IsSerial(p.s.Quorum, args[1:]) {
			break
		}
		p.next++
		p.setRequest(spec, args, p.s.Quorum)
	}
	p.ticket.Add(p.used)
	p.addReplyCost()
	return g.round(p.commands[:p.used], g.validate)
}

// round runs commands in the cluster, and then the next stage.
func (g *optimisticReads) round(commands []*cluster.Command, next func() flow) flow {
	over := g.p.h.Cluster.Execute(commands, func() { g.p.resumeAfter(next()) })
	if !over {
		return suspended
	}
	return next()
}

// add splits a command by slot and collects a stamped read for each part.
func (g *optimisticReads) add(r command.Request) {
	p := g.p
	read := optimisticRead{Request: r, parts: command.Split(r.Spec(), r.Args), first: p.used}
	for _, part := range read.parts {
		args := append(append(p.scratch.Args.Take(len(part.Args) + 1)[:0], command.StampedReadName), part.Args[1:]...)
		args = append(args, r.Args[0])
		c := p.add(p.h.Table().Find(args), args, part.Slot, r.Quorum)
		// No cluster.Atomic is needed: the stamps reveal a write between two keys.
		c.Mode = r.Spec().ModeFor(part.Args) | r.Spec().NoTouchMode(p.s.NoTouch)
	}
	g.reads = append(g.reads, read)
}

// validate checks the replies of the first round, and starts the second if it is needed.
func (g *optimisticReads) validate() flow {
	p, stable := g.p, true
	p.resizeSegment()
	minAge := time.Since(g.began) + stableAfter
	for ; g.consistent < len(g.reads); g.consistent++ {
		stamped := g.reads[g.consistent].parseReplies(p.commands)
		if !stamped {
			break
		}
		for _, s := range g.reads[g.consistent].stamps {
			stable = stable && s.Age > minAge
		}
	}
	if stable {
		return g.end()
	}
	again := make([]*cluster.Command, p.used)
	for i, c := range p.commands[:p.used] {
		args := append(p.scratch.Args.Take(len(c.Args))[:0], c.Args...)
		args[len(args)-1] = nil
		again[i] = p.add(p.h.Table().Find(args), args, c.Slot, c.Quorum)
		again[i].DB, again[i].Mode = c.DB, cluster.Read|cluster.Idempotent|cluster.NoTouch|cluster.Isolated
	}
	compare := func() flow {
		for i := 0; i < g.consistent; i++ {
			if !g.reads[i].unchanged(again) {
				g.consistent = i
			}
		}
		return g.end()
	}
	return g.round(again, compare)
}

// parseReplies reads the replies of the first round. It reports false if a node does not support stamped reads.
func (r *optimisticRead) parseReplies(commands []*cluster.Command) bool {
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

// unchanged reports whether the second round returned the same digests as the first.
func (r *optimisticRead) unchanged(commands []*cluster.Command) bool {
	for i, c := range commands[r.first:][:len(r.stamps)] {
		if _, s, ok := command.CutStamp(c.Reply); c.Err != nil || !ok || s.Digest != r.stamps[i].Digest {
			return false
		}
	}
	return true
}

// end replies to the consistent reads. The first inconsistent one runs as a transaction, and so do all after it, which
// must not return older data.
func (g *optimisticReads) end() flow {
	p := g.p
	for i := range g.reads[:g.consistent] {
		r := &g.reads[i]
		var reply []byte
		if r.err == nil {
			reply = command.MergeParts(r.Spec(), r.parts, p.s.Out.Proto)
		}
		p.request = r.Request
		p.reply(reply, r.err)
	}
	p.used = 0
	if g.consistent == len(g.reads) {
		p.flushStats()
		return proceed
	}
	go g.asTransactions()
	return suspended
}

// asTransactions runs each remaining read as a transaction, and resumes.
func (g *optimisticReads) asTransactions() {
	p := g.p
	for _, read := range g.reads[g.consistent:] {
		p.request = read.Request
		p.request.Ctx = p.s.Context()
		replyStart := len(p.s.Out.Buf)
		transaction.RunAndReply(&p.request)
		p.replied(read.Spec(), replyStart)
	}
	p.flushStats()
	p.resume()
}

// A standalone node has all keys, so it need not split a read by slot.

// readChunk is how many keys are looked up together: few enough to stay in the CPU cache until they are read.
const readChunk = 128

// readFunc is a read-only command as the store runs it.
type readFunc struct {
	*cluster.Command
	h *command.Handler
}

// Run runs the command.
func (r readFunc) Run(access *engine.Access) { r.h.Run(access, r.Command) }

// readSnapshot runs the command that ended the segment on a standalone node, without locks. If a write intervenes, it
// falls back to a transaction.
func (p *pipeline) readSnapshot() flow {
	spec, r := p.request.Spec(), p.request
	var parts []command.Part
	var emitted []pubsub.Event
	positions := make([]int, len(r.Args)-1)
	for i := range positions {
		positions[i] = i
	}
	funcs := func(run func(engine.Func) bool) {
		for keys := range slices.Chunk(positions, readChunk) {
			args := r.Args
			if len(keys) < len(positions) {
				args = append(args[:1:1], args[1+keys[0]:][:len(keys)]...)
			}
			c := p.add(spec, args, object.SlotOf(args[1]), r.Quorum)
			if !run(readFunc{c, p.h}) {
				return
			}
			parts, emitted = append(parts, command.Part{Reply: c.Reply, Keys: keys}), append(emitted, c.Events...)
		}
	}
	done := p.h.Cluster.ViewLocal(funcs)
	p.used = 0
	if !done {
		return p.transact()
	}
	if len(emitted) > 0 {
		p.h.Cluster.PublishEvents(emitted)
	}
	p.reply(command.MergeParts(spec, parts, p.s.Out.Proto), nil)
	p.flushStats()
	return proceed
}
