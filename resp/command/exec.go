package command

import (
	"errors"
	"math"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
)

// EXEC
func execMulti(r *Request) {
	s := r.Session
	if !s.Multi {
		r.Fail("ERR EXEC without MULTI")
		return
	}
	t, watched := s.Transaction, s.Watched
	endMulti(s)
	if t.Faulty {
		r.Fail(ErrExecAbort)
		return
	}
	e := execution{r: r, watched: watched}
	for _, args := range t.Commands {
		e.add(args)
	}
	e.flush()
	e.reply()
}

// execution runs the commands of a transaction. Those on keys take effect together. Commands that see no key or all keys, as FLUSHALL and SCAN, cannot be part of
// that: they run between those before and those behind them.
type execution struct {
	r       *Request
	watched []resp.Watched
	stretch []queued // commands on keys
	replies int
	out     resp.Writer
	began   bool
	failed  bool // nothing more is run
}

// queued is a command of a transaction with its row.
type queued struct {
	spec  *Spec
	args  [][]byte
	fault string // its reply, when the user may not run it
}

// onKeys reports whether a command works on keys that it names. Names of sharded channels only stand in their place.
func (s *Spec) onKeys() bool {
	return (s.FirstKey > 0 || s.NumKeys > 0 || s.Keyword != "") && (len(s.KeyFlags) == 0 || s.KeyFlags[0]&KeyNotKey == 0)
}

// add takes the next command, and runs those before it when it cannot be part of one step with them.
func (e *execution) add(args [][]byte) {
	h := e.r.Handler
	spec := h.table.Find(args)
	// The rules may have changed since the command was queued, and nobody has looked at a command behind QUORUM.
	if fault := h.permit(e.r.Session, spec, args, acl.Multi); fault != "" {
		e.stretch = append(e.stretch, queued{fault: "NOPERM " + fault})
		return
	}
	if spec.onKeys() || spec.harmless() {
		e.stretch = append(e.stretch, queued{spec: spec, args: args})
		return
	}
	r := &Request{
		Ctx: e.r.Ctx, Handler: h, Session: e.r.Session, Args: args, Quorum: e.r.Quorum, Reply: &e.out, spec: spec, Databases: h.Cluster.Databases(),
		queued: true,
	}
	if spec.Inner != nil {
		r.Reply = &resp.Writer{Proto: e.r.Session.Out.Proto}
		if inner := spec.Inner(r); inner != nil {
			e.r.Quorum = strongest(e.r.Quorum, r.Quorum)
			e.add(inner)
			return
		}
	}
	e.flush()
	if e.failed {
		return
	}
	e.out.Proto = e.r.Session.Out.Proto
	mark := len(e.out.Buf)
	switch {
	case spec.Inner != nil:
		e.out.Raw(r.Reply.Buf)
	case spec.Local != nil:
		spec.Local(r)
	case spec.Quick != nil && spec.Quick(r):
	default:
		spec.MayWait(r)
	}
	h.show(e.r.Session, spec, args)
	if len(e.out.Buf) > mark { // CLIENT REPLY OFF has none
		e.replies++
	}
}

// harmless reports whether a command on no key changes nothing but the database that the next ones are for, so that it may run in a step, and more than once.
func (s *Spec) harmless() bool {
	switch s.fullName {
	case "select", "ping", "echo", "time":
		return true
	default:
		return false
	}
}

// strongest is what two choices ask for together.
func strongest(a, b quorum.Choice) quorum.Choice {
	return quorum.Choice{R: max(a.R, b.R), W: max(a.W, b.W), Strict: max(a.Strict, b.Strict)}
}

// stretchStep is a stretch of a transaction as one step.
type stretchStep struct {
	keys     []object.Key
	readOnly bool
	body     func(*Step)
	End      func(error) // what follows from how it has ended
}

// step makes a step of the commands on keys that were collected.
func (e *execution) step() stretchStep {
	stretch := e.stretch
	e.stretch = nil
	db, databases := e.r.Session.DB, e.r.Handler.Cluster.Databases()
	out := stretchStep{readOnly: true, keys: make([]object.Key, 0, len(stretch)+len(e.watched))}
	var room [usualKeys][]byte
	for _, q := range stretch {
		if q.fault != "" {
			continue
		}
		if n, ok := ParseInt(q.args[len(q.args)-1]); ok && q.spec.fullName == "select" && n >= 0 && n <= math.MaxUint8 {
			db = uint8(n)
		}
		out.keys = appendKeys(out.keys, databases.Stored(db), q.spec.appendNames(room[:0], q.args))
		out.readOnly = out.readOnly && q.spec.changesNothing()
	}
	var watched []resp.Watched
	if !e.began {
		watched = e.watched
	}
	e.began = true
	for _, w := range watched {
		out.keys = append(out.keys, object.Key{DB: w.DB, Name: w.Name})
	}
	changed := false
	mark, replies := len(e.out.Buf), e.replies
	partly := replies > 0
	out.body = func(s *Step) {
		s.queued = true
		e.out.Buf, e.replies = e.out.Buf[:mark], replies
		if changed = s.changed(watched); changed {
			return
		}
		e.out.Proto = s.session.Out.Proto
		for _, q := range stretch {
			if q.fault != "" {
				e.out.Error(q.fault)
			} else {
				s.Do(&e.out, q.spec, q.args)
				s.showSent(q.spec, q.args)
			}
			e.replies++
		}
		db = s.session.DB
	}
	out.End = func(err error) {
		switch {
		case err != nil:
			e.failed = true
			if partly && errors.Is(err, cluster.ErrClusterDown) {
				err = cluster.ErrNoQuorum // which does not say that nothing was done
			}
			e.r.FailErr(err)
		case changed:
			e.failed = true
			e.r.Reply.NullArray()
		case db != e.r.Session.DB:
			e.r.Session.Update(func() { e.r.Session.DB = db })
		}
	}
	return out
}

// flush runs the commands on keys that were collected, as one step.
func (e *execution) flush() {
	if e.failed || len(e.stretch) == 0 && (e.began || len(e.watched) == 0) {
		return
	}
	s := e.step()
	s.End(e.r.Atomically(s.keys, s.readOnly, s.body))
}

// reply replies when all has been run.
func (e *execution) reply() {
	if !e.failed {
		e.r.Reply.Array(e.replies)
		e.r.Reply.Raw(e.out.Buf)
	}
}

// exec runs EXEC, which ended the stretch. A transaction that is one step needs no goroutine. It reports true when that is done; otherwise the pipeline goes on later.
func (p *pipeline) exec() bool {
	t := &p.s.Transaction
	for _, args := range t.Commands {
		if spec := p.h.table.Find(args); !spec.onKeys() && !spec.harmless() {
			go p.wait()
			return false
		}
	}
	if !p.s.Multi || t.Faulty || len(t.Commands) == 0 || !p.h.allowAll(p.s, t.Commands) {
		go p.wait()
		return false
	}
	p.slow = nil
	r := p.request
	r.Ctx = p.s.Context()
	e := &execution{r: &r, watched: p.s.Watched, stretch: make([]queued, 0, len(t.Commands))}
	for _, args := range t.Commands {
		spec := p.h.table.Find(args)
		e.stretch = append(e.stretch, queued{spec: spec, args: args})
		p.counts.add(spec)
	}
	endMulti(p.s)
	s := e.step()
	ended := func(err error) {
		mark := len(p.s.Out.Buf)
		s.End(err)
		e.reply()
		p.replied(r.spec, mark)
		p.count()
	}
	over, err := r.begin(s.keys, s.readOnly, s.body, func(err error) {
		ended(err)
		p.goOn()
	})
	if over {
		ended(err)
	}
	return over
}
