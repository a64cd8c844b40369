package transaction

import (
	"context"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A step runs several commands as one: those of a transaction, or of a script. They see what those before them have
// changed, and nobody else sees anything before all have run.

// Txn is one run of such a body, in the store's transaction. A run that meets a key which the step does not have yet
// goes on with what the store has of it, so that it finds as many of them as it can; it has no effect, and the body
// begins again with all of them.
type Txn struct {
	h         *command.Handler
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

	mayLeave bool       // a script that takes long is to run apart: see script_slow.go
	behind   bool       // the script follows others of its pipeline
	ended    bool       // a script was ended, for it was killed or took too much
	named    bool       // the step has had all keys of its commands from the beginning
	record   *recording // what scripts run; nil: nobody wants to know
	after    []func()   // what is to be done when it has taken effect, at once
	last     deferred   // the same for what takes time: see databases.go

	admission command.Admission
	footprint footprint
	// longestReply bounds the reply to a command of a script; 0 outside scripts.
	longestReply int
	leases       leases
	swapped      *metadata.Databases // after the swaps in last
	flushed      flushes             // whose keys the step has removed
	flushLimit   int64               // replaces maxFlushed unless it is 0
}

// Do runs a command and appends its reply.
func (s *Txn) Do(w *resp.Writer, spec *command.Spec, args [][]byte) {
	if s.session.Tracker != nil {
		s.h.Tracker.ReadsWithin(s.session, spec, args)
	}
	switch {
	case !spec.ArityOK(len(args)):
		w.Error(command.WrongArity(spec))
	case !s.admission.Admit(s.h, spec):
		w.Error(command.ErrOutOfMemory)
	case spec.Block != nil:
		s.attempt(w, spec, args)
	case spec.Run != nil && (spec.WaitsOf == nil || !spec.WaitsOf(args)):
		c := &s.command
		reply := c.Reply
		command.Prepare(c, spec, args, 0)
		c.DB, c.Proto, c.Reply, c.Known = s.StoredDB(), w.Proto, w.Buf, s.known
		s.run(c)
		w.Buf, c.Reply = c.Reply, reply
	case spec.MayWait != nil:
		if spec.Flags&command.SkipMonitor != 0 { // a script stands ahead of its commands
			s.show(command.ShownAddress(s.session), args)
		}
		r, mark := s.request(w, spec, args), len(w.Buf)
		spec.MayWait(r)
		s.noteSlow(r, w.Buf[mark:])
	default:
		spec.Local(s.request(w, spec, args))
	}
}

// call runs a command of a script or transaction. It reports false, without a reply, when the run has to end instead.
func (s *Txn) call(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	if len(s.last.flushes) > 0 && spec.OnKeys() && !spec.Steps && !s.applyFlushes() {
		return false
	}
	if spec.Flags&command.WriteFlag != 0 {
		s.footprint.written += command.SizeOf(args)
	}
	switch {
	case spec.Publishes():
		s.publish(w, spec, args)
	case spec.ChangesDatabases(), spec.Steps, looksUpScripts(spec):
		s.Do(w, spec, args)
	case asksOthers(spec):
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
func (s *Txn) publish(w *resp.Writer, spec *command.Spec, args [][]byte) {
	channels := s.h.Cluster.Channels()
	m := spec.Message(command.CopyOf(args))
	w.Int(channels.Receivers(m))
	s.footprint.other += sizeOfCopy(args)
	s.after = append(s.after, func() { channels.Publish(m, nil) })
}

// StoredDB is the number that the keys of the selected database are stored under.
func (s *Txn) StoredDB() uint8 { return s.databases().Stored(s.session.DB) }

func (s *Txn) request(w *resp.Writer, spec *command.Spec, args [][]byte) *command.Request {
	r := s.h.NewRequest(s.session, spec, args, s.quorum)
	r.Ctx, r.Reply, r.Databases, r.Step = s.ctx, w, s.databases(), s
	return &r
}

// Of is the transaction that a request is part of; nil for none.
func Of(r *command.Request) *Txn {
	s, _ := r.Step.(*Txn)
	return s
}

// Note notes a key that is about to be used.
func (s *Txn) Note(key object.Key) {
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
func (s *Txn) run(c *cluster.Command) {
	if !s.named {
		for key := range c.Keys {
			s.Note(key)
		}
	}
	c.Leads = s.leads()
	s.Access.Next()
	s.h.RunAdmitted(s.Access, c, &s.admission, s.longestReply)
	s.events = append(s.events, c.Events...)
}

// attempt runs a command that waits elsewhere. Here it takes what there is, or nothing.
func (s *Txn) attempt(w *resp.Writer, spec *command.Spec, args [][]byte) {
	wanted, ok := spec.Block.Read(s.request(w, spec, args))
	if !ok {
		return
	}
	for i := wanted.First; i <= wanted.Last; i++ {
		try := spec.Block.Attempt(args, &wanted, args[i])
		out := resp.Writer{Proto: w.Proto}
		s.Do(&out, s.h.Table().Find(try), try)
		switch {
		case command.TookNothing(out.Buf):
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

// AtOnce runs the request's command as a step.
func AtOnce(r *command.Request) {
	out := resp.Writer{Proto: r.Reply.Proto}
	if err := RunAsTransaction(r, &out); err != nil {
		r.FailErr(err)
		return
	}
	r.Reply.Raw(out.Buf)
}

// namedKeys are those that the command names.
func namedKeys(r *command.Request) []object.Key { return appendNamedKeys(r, nil) }

func appendNamedKeys(r *command.Request, keys []object.Key) []object.Key {
	var room [command.UsualKeys][]byte
	keys = appendKeys(keys, r.Databases.Stored(r.Session.DB), r.Spec().AppendKeyNames(room[:0], r.Args))
	if r.Spec().FullName() == "move" {
		if db, ok := command.ParseInt(r.Args[2]); ok && db >= 0 && db <= math.MaxUint8 {
			keys = append(keys, object.Key{DB: r.Databases.Stored(uint8(db)), Name: string(r.Args[1])})
		}
	}
	return keys
}

// beginAlone runs the request's command as a step of its own, with its reply in out: see begin.
func beginAlone(r *command.Request, out *resp.Writer, done func(error)) (over bool, err error) {
	return beginTransaction(r, namedKeys(r), r.Spec().ChangesNothing(), func(s *Txn) {
		out.Buf = out.Buf[:0]
		s.named = r.Spec().Merge != nil
		s.Do(out, r.Spec(), r.Args)
	}, done)
}

// RunAsTransaction is beginAlone for a request that may wait.
func RunAsTransaction(r *command.Request, out *resp.Writer) error {
	if r.Handler.ForwardsTransactions(r.Session) {
		if reply, ran, err := runElsewhere(r, [][][]byte{r.Args}, r.Spec().ChangesNothing()); ran {
			out.Raw(reply)
			return err
		}
	}
	result := make(chan error, 1)
	if over, err := beginAlone(r, out, func(err error) { result <- err }); over {
		return err
	}
	return <-result
}

// Call runs a function as the step's next command, on some keys.
func (s *Txn) Call(r *command.Request, keys []object.Key, run func(*command.Call)) {
	for _, key := range keys {
		s.Note(key)
	}
	s.Access.Next()
	c := &command.Call{Access: s.Access, Handler: r.Handler, Settings: r.Settings(), Command: &cluster.Command{}}
	run(c)
	s.events = append(s.events, c.Command.Events...)
}

// Some commands on keys, as SORT and MOVE, are made of others that run in one step. Those note that keys are new,
// expired or gone; what the whole is called is noted here, by its reply.

// noteSlow notes the event of a command that MayWait has run in a step.
func (s *Txn) noteSlow(r *command.Request, reply []byte) {
	wanted := r.Settings().Events
	if wanted == 0 || r.Spec().NotesOf == nil || len(reply) < 3 || reply[0] == '-' {
		return
	}
	for _, e := range r.Spec().NotesOf(r, string(reply[:len(reply)-2])) {
		if e.Class&wanted != 0 {
			s.events = append(s.events, e)
		}
	}
}

// show has clients that monitor told of a command of the step, when this has taken effect.
func (s *Txn) show(from string, args [][]byte) {
	m := s.h.Cluster.Monitor()
	if !m.Wanted() {
		return
	}
	line := s.h.MonitorLine(s.session.DB, from, args)
	s.footprint.other += commandOverhead + len(line)
	s.after = append(s.after, func() { m.Tell(line) })
}

// showSent is show for a command that the client has sent itself.
func (s *Txn) showSent(spec *command.Spec, args [][]byte) {
	if !spec.Hidden(args) {
		s.show(command.ShownAddress(s.session), args)
	}
}

// sharedNames bounds the bytes of names that are one allocation: a name that is kept keeps all of it.
const sharedNames = 512

// appendNamedKeys appends the keys of some names in a database.
func appendKeys(keys []object.Key, db uint8, names [][]byte) []object.Key {
	var room strings.Builder
	left := command.SizeOf(names)
	for _, name := range names {
		if len(name) > room.Cap()-room.Len() {
			room.Reset()
			room.Grow(max(len(name), min(left, sharedNames)))
		}
		room.Write(name)
		keys, left = append(keys, object.Key{DB: db, Name: room.String()[room.Len()-len(name):]}), left-len(name)
	}
	return keys
}

// keepReply bounds the bytes of a reply buffer that is kept for reuse.
const keepReply = 4 << 10

// writeNames replies with an array of strings.
func writeNames(w *resp.Writer, names []string) {
	command.WriteStrings(&command.Request{Reply: w}, names)
}
