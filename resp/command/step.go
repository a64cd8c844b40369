package command

import (
	"context"
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A step runs several commands as one: those of a transaction, or of a script. They see what those before them have changed, and nobody else sees
// anything before all have run.

// Step is one run of such a body, in the store's transaction. A run that meets a key which the step does not have yet goes on with what the store has of it, so
// that it finds as many of them as it can; it has no effect, and the body begins again with all of them.
type Step struct {
	h         *Handler
	Access    *engine.Access
	session   *frontend.Session // what commands see of the client: its database and protocol
	ctx       context.Context
	quorum    quorum.Choice
	has       func(object.Key) bool
	known     []object.Key // the keys that the run has, for cluster.Command
	scripting *scripting   // nil where no script runs
	missed    []object.Key
	noted     map[object.Key]struct{} // those in missed, once there are many
	leads     func() bool             // as cluster.Command has it
	command   cluster.Command         // for reuse
	events    []events.Event          // what has happened to keys

	mayLeave bool       // a script that takes long is to run apart: see script_apart.go
	behind   bool       // the script follows others of its pipeline
	ended    bool       // a script was ended, for it was killed or took too much
	named    bool       // the step has had all keys of its commands from the beginning
	record   *recording // what scripts run; nil: nobody wants to know
	after    []func()   // what is to be done when it has taken effect, at once
	last     deferred   // the same for what takes time: see step_databases.go

	admission admission
	footprint footprint
	// longestReply bounds the reply to a command of a script; 0 outside scripts.
	longestReply int
	leases       leases
	swapped      *metadata.Databases // after the swaps in last
	flushed      flushes             // whose keys the step has removed
	flushLimit   int64               // replaces maxFlushed unless it is 0
}

// Do runs a command and appends its reply.
func (s *Step) Do(w *resp.Writer, spec *Spec, args [][]byte) {
	if s.session.Tracker != nil {
		s.h.Tracker.ReadsWithin(s.session, spec, args)
	}
	switch {
	case !spec.ArityOK(len(args)):
		w.Error(WrongArity(spec))
	case !s.admission.admit(s.h, spec):
		w.Error(ErrOutOfMemory)
	case spec.Block != nil:
		s.attempt(w, spec, args)
	case spec.Run != nil && (spec.WaitsOf == nil || !spec.WaitsOf(args)):
		c := &s.command
		reply := c.Reply
		Prepare(c, spec, args, 0)
		c.DB, c.Proto, c.Reply, c.Known = s.StoredDB(), w.Proto, w.Buf, s.known
		s.run(c)
		w.Buf, c.Reply = c.Reply, reply
	case spec.MayWait != nil:
		if spec.Flags&SkipMonitor != 0 { // a script stands ahead of its commands
			s.show(shownAddress(s.session), args)
		}
		r, mark := s.request(w, spec, args), len(w.Buf)
		spec.MayWait(r)
		s.noteSlow(r, w.Buf[mark:])
	default:
		spec.Local(s.request(w, spec, args))
	}
}

// call runs a command of a script or transaction. It reports false, without a reply, when the run has to end instead.
func (s *Step) call(w *resp.Writer, spec *Spec, args [][]byte) bool {
	if len(s.last.flushes) > 0 && spec.OnKeys() && !spec.Steps && !s.applyFlushes() {
		return false
	}
	if spec.Flags&WriteFlag != 0 {
		s.footprint.written += SizeOf(args)
	}
	switch {
	case spec.Publishes():
		s.publish(w, spec, args)
	case spec.ChangesDatabases(), spec.Steps, spec.looksUpScripts():
		s.Do(w, spec, args)
	case spec.asksOthers():
		return s.ask(w, spec, args)
	case s.record != nil:
		before, mark := s.admission, len(w.Buf)
		s.Do(w, spec, args)
		noted := recorded{spec: spec, args: args, db: s.session.DB, proto: w.Proto, admission: before}
		s.footprint.other += s.record.add(noted, w.Buf[mark:])
	default:
		s.Do(w, spec, args)
	}
	return true
}

// publish has a message published when the step has taken effect. The reply is about how many clients will get it.
func (s *Step) publish(w *resp.Writer, spec *Spec, args [][]byte) {
	channels := s.h.Cluster.Channels()
	m := spec.Message(CopyOf(args))
	w.Int(channels.Receivers(m))
	s.footprint.other += sizeOfCopy(args)
	s.after = append(s.after, func() { channels.Publish(m, nil) })
}

// StoredDB is the number that the keys of the selected database are stored under.
func (s *Step) StoredDB() uint8 { return s.databases().Stored(s.session.DB) }

func (s *Step) request(w *resp.Writer, spec *Spec, args [][]byte) *Request {
	return &Request{
		Ctx: s.ctx, Handler: s.h, Session: s.session, Args: args, Quorum: s.quorum, Reply: w, spec: spec,
		Databases: s.databases(), Step: s,
	}
}

// Note notes a key that is about to be used.
func (s *Step) Note(key object.Key) {
	if s.has(key) {
		return
	}
	if s.noted == nil {
		if slices.Contains(s.missed, key) {
			return
		}
		s.footprint.names += len(key.Name)
		if s.missed = append(s.missed, key); len(s.missed) == manyKeys {
			s.noted = make(map[object.Key]struct{}, 2*manyKeys)
			for _, key := range s.missed {
				s.noted[key] = struct{}{}
			}
		}
		return
	}
	if _, ok := s.noted[key]; !ok {
		s.noted[key] = struct{}{}
		s.footprint.names += len(key.Name)
		s.missed = append(s.missed, key)
	}
}

// manyKeys is the number of keys from which on one is found by a map.
const manyKeys = 32

// run runs a keyed command.
func (s *Step) run(c *cluster.Command) {
	if !s.named {
		for key := range c.Keys {
			s.Note(key)
		}
	}
	c.Leads = s.leads()
	s.Access.Next()
	s.h.run(s.Access, c, &s.admission, s.longestReply)
	s.events = append(s.events, c.Events...)
}

// attempt runs a command that waits elsewhere. Here it takes what there is, or nothing.
func (s *Step) attempt(w *resp.Writer, spec *Spec, args [][]byte) {
	wanted, ok := spec.Block.Read(s.request(w, spec, args))
	if !ok {
		return
	}
	for i := wanted.First; i <= wanted.Last; i++ {
		try := spec.Block.Attempt(args, &wanted, args[i])
		out := resp.Writer{Proto: w.Proto}
		s.Do(&out, s.h.table.Find(try), try)
		switch {
		case TookNothing(out.Buf):
			continue
		case out.Buf[0] == '-' || spec.Block.Reply == nil:
			w.Raw(out.Buf)
		default:
			spec.Block.Reply(w, args[i], out.Buf)
		}
		return
	}
	w.NullArray()
}

// NeedsTransaction reports whether a command that MayWait runs is to run as a step, so that what it does takes effect at once. MOVE sees to that itself.
func (s *Spec) NeedsTransaction() bool {
	return s.Steps || s.OnKeys() && s.Flags&(NoScript|Blocking) == 0 && !s.Waits && s.fullName != "move"
}

// AtOnce runs the request's command as a step.
func (r *Request) AtOnce() {
	out := resp.Writer{Proto: r.Reply.Proto}
	if err := r.RunAsTransaction(&out); err != nil {
		r.FailErr(err)
		return
	}
	r.Reply.Raw(out.Buf)
}

// keys are those that the command names.
func (r *Request) keys() []object.Key { return r.appendKeys(nil) }

func (r *Request) appendKeys(keys []object.Key) []object.Key {
	var room [usualKeys][]byte
	keys = appendKeys(keys, r.Databases.Stored(r.Session.DB), r.spec.appendNames(room[:0], r.Args))
	if r.spec.fullName == "move" {
		if db, ok := ParseInt(r.Args[2]); ok && db >= 0 && db <= math.MaxUint8 {
			keys = append(keys, object.Key{DB: r.Databases.Stored(uint8(db)), Name: string(r.Args[1])})
		}
	}
	return keys
}

// beginAlone runs the request's command as a step of its own, with its reply in out: see begin.
func (r *Request) beginAlone(out *resp.Writer, done func(error)) (over bool, err error) {
	return r.begin(r.keys(), r.spec.ChangesNothing(), func(s *Step) {
		out.Buf = out.Buf[:0]
		s.named = r.spec.Merge != nil
		s.Do(out, r.spec, r.Args)
	}, done)
}

// RunAsTransaction is beginAlone for a request that may wait.
func (r *Request) RunAsTransaction(out *resp.Writer) error {
	if r.Handler.ForwardsTransactions(r.Session) {
		if reply, ran, err := r.elsewhere([][][]byte{r.Args}, r.spec.ChangesNothing()); ran {
			out.Raw(reply)
			return err
		}
	}
	result := make(chan error, 1)
	if over, err := r.beginAlone(out, func(err error) { result <- err }); over {
		return err
	}
	return <-result
}

// ChangesNothing reports whether a command has no effect on keys.
func (s *Spec) ChangesNothing() bool {
	return s.Flags&WriteFlag == 0 && (!s.Steps || s.Flags&ReadOnly != 0)
}
