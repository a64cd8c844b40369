package command

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/kindredkv/kindred/cluster"
)

// MGET, EXISTS and TOUCH on keys of several slots are divided among their coordinators, and must still be of one moment. A step would see to that, but it
// keeps others from the keys and waits for the slowest node. So the parts are *glances*, which hold nothing:
//
//  1. Each part comes back with a stamp: a digest of the versions of its keys, and how long ago the latest of them was written.
//  2. Where all were written well before the command began, all parts are of that moment.
//  3. Else the parts are asked for their stamps again. Where none has changed, all parts are of the moment between the two rounds.
//  4. Else the command runs as a step.

// settledAfter is how long before a command a write must be for rule 2. It allows for clocks that differ, and for a commit that takes its time.
const settledAfter = 2 * time.Second

var glanceName = []byte(stepPrefix + "glance")

// stamp tells whether keys have changed.
type stamp struct {
	digest uint64
	age    time.Duration
}

// A glance replies with an array of what its command has replied, and of the stamp.
const (
	glanceHead = "*2\r\n"
	stampHead  = "$16\r\n"
	stampSize  = len(stampHead) + 16 + len("\r\n")
)

// Glance runs a command that reads each of its keys by itself. With an empty name it runs none.
//
//	kindred.glance key [key ...] name
func Glance(c *Call) {
	args := c.Args[:len(c.Args)-1]
	name := c.Args[len(args):]
	spec := c.Handler.table.Find(name)
	if len(name[0]) > 0 && (spec == nil || !spec.glances()) {
		c.Fail(ErrSyntax)
		return
	}
	s := c.stamp(args)
	c.Reply.Array(2)
	if spec == nil {
		c.Reply.Int(0)
	} else {
		c.Args = args
		spec.Run(c)
		if after := c.stamp(args); after.digest != s.digest {
			s.age = 0 // and the next round finds another digest
		}
	}
	var room [16]byte
	c.Reply.Bulk(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(room[:0], s.digest), uint64(s.age)))
}

// stamp is that of the keys of a command.
func (c *Call) stamp(args [][]byte) (s stamp) {
	const prime = 1099511628211
	var newest int64
	for i := 1; i < len(args); i++ {
		s.digest *= prime
		if o := c.Access.Raw(c.Key(i)); o != nil {
			s.digest += uint64(o.Context.Digest())
			newest = max(newest, o.Context.Newest().Milliseconds())
		}
	}
	s.age = time.Duration(max(0, c.Access.Now()-newest)) * time.Millisecond
	return s
}

// splitGlance parts the reply of a glance. That of an older node is an error.
func splitGlance(reply []byte) (inner []byte, s stamp, ok bool) {
	reply, ok = bytes.CutPrefix(reply, []byte(glanceHead))
	if !ok || len(reply) <= stampSize {
		return nil, stamp{}, false
	}
	inner, rest := reply[:len(reply)-stampSize], reply[len(reply)-stampSize+len(stampHead):]
	return inner, stamp{binary.BigEndian.Uint64(rest), time.Duration(binary.BigEndian.Uint64(rest[8:]))}, true
}

// glances reports whether a command only reads, each key by itself.
func (s *Spec) glances() bool { return s.Merge != nil && s.Flags&WriteFlag == 0 }

// glancing is such commands that stand one behind the other in a pipeline. They share their rounds.
type glancing struct {
	p     *pipeline
	began time.Time
	reads []glanced
	sure  int // how many of them, from the first on, are of one moment
}

// glanced is one of them.
type glanced struct {
	Request
	parts  []Part
	first  int // of its parts, among the commands of the pipeline and those of the second round
	stamps []stamp
	err    error
}

// glance runs the command that ended the stretch, and those of its kind that follow. It reports true when that is done; otherwise the pipeline goes on later.
func (p *pipeline) glance() bool {
	g := &glancing{p: p, began: time.Now()}
	p.slow = nil
	for g.add(p.request); p.used < p.stretch() && p.mayJoin(); g.add(p.request) {
		args := p.batch[p.next]
		spec := p.h.table.Find(args)
		if spec == nil || !spec.glances() || p.refuse(spec, args) != "" || !spec.crosses(args) {
			break
		}
		p.next++
		p.set(spec, args, p.s.Quorum)
	}
	return p.h.Cluster.Execute(p.commands[:p.used], g.later(g.judge)) && g.judge()
}

// later is for a part of the work that follows a wait.
func (g *glancing) later(rest func() (over bool)) func() {
	return func() {
		if rest() {
			g.p.goOn()
		}
	}
}

// add gathers the parts of a command.
func (g *glancing) add(r Request) {
	p := g.p
	read := glanced{Request: r, parts: cut(r.spec, r.Args), first: p.used}
	for _, part := range read.parts {
		args := append(append(p.scratch.args.Take(len(part.args) + 1)[:0], glanceName), part.args[1:]...)
		args = append(args, r.Args[0])
		c := p.add(p.h.table.Find(args), args, part.slot, r.Quorum)
		c.Mode = r.spec.ModeFor(part.args) | p.untouched(r.spec) // the stamps tell when a write comes between its keys
	}
	g.reads = append(g.reads, read)
}

// judge takes the first round, and begins the second where that is needed.
func (g *glancing) judge() (over bool) {
	p, settled := g.p, true
	p.measure()
	young := time.Since(g.began) + settledAfter
	for ; g.sure < len(g.reads) && g.reads[g.sure].take(p.commands); g.sure++ {
		for _, s := range g.reads[g.sure].stamps {
			settled = settled && s.age > young
		}
	}
	if settled {
		return g.end()
	}
	again := make([]*cluster.Command, p.used)
	for i, c := range p.commands[:p.used] {
		args := append(p.scratch.args.Take(len(c.Args))[:0], c.Args...)
		args[len(args)-1] = nil
		again[i] = p.add(p.h.table.Find(args), args, c.Slot, c.Quorum)
		again[i].DB, again[i].Mode = c.DB, cluster.Read|cluster.Idempotent|cluster.Untouched
	}
	compare := func() bool {
		for i := 0; i < g.sure; i++ {
			if !g.reads[i].isStill(again) {
				g.sure = i
			}
		}
		return g.end()
	}
	return p.h.Cluster.Execute(again, g.later(compare)) && compare()
}

// take takes the replies of the first round. It reports false when a node does not know glances.
func (r *glanced) take(commands []*cluster.Command) bool {
	r.stamps = make([]stamp, len(r.parts))
	for i, c := range commands[r.first:][:len(r.parts)] {
		if c.Err != nil {
			r.err, r.stamps = c.Err, nil
			return true
		}
		var ok bool
		if r.parts[i].Reply, r.stamps[i], ok = splitGlance(c.Reply); !ok {
			return false
		}
	}
	return true
}

// isStill reports whether the second round has found what the first did.
func (r *glanced) isStill(commands []*cluster.Command) bool {
	for i, c := range commands[r.first:][:len(r.stamps)] {
		if _, s, ok := splitGlance(c.Reply); c.Err != nil || !ok || s.digest != r.stamps[i].digest {
			return false
		}
	}
	return true
}

// end replies. A command that is not of one moment runs as a step, and so do those behind it: they must not show what is older.
func (g *glancing) end() (over bool) {
	p := g.p
	for i := range g.reads[:g.sure] {
		r := &g.reads[i]
		var reply []byte
		if r.err == nil {
			reply = merged(r.spec, r.parts, p.s.Out.Proto)
		}
		p.request = r.Request
		p.reply(&r.Request, reply, r.err)
	}
	if p.used = 0; g.sure == len(g.reads) {
		p.count()
		return true
	}
	go g.asSteps()
	return false
}

// asSteps runs the commands that are left.
func (g *glancing) asSteps() {
	p := g.p
	for _, read := range g.reads[g.sure:] {
		p.request = read.Request
		p.request.Ctx = p.s.Context()
		mark := len(p.s.Out.Buf)
		p.request.AtOnce()
		p.replied(read.spec, mark)
	}
	p.count()
	p.goOn()
}
