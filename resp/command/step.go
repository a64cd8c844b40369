package command

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
)

// A step runs several commands as one: those of a transaction, or of a script. They see what those before them have changed, and nobody else sees
// anything before all have run.

// Step is one run of such a body, in the store's transaction. A run that meets a key which the step does not have yet goes on with what the store has of it, so
// that it finds as many of them as it can; it has no effect, and the body begins again with all of them.
type Step struct {
	h         *Handler
	Access    *engine.Access
	session   *resp.Session // what commands see of the client: its database and protocol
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
	queued   bool       // the commands are those of a transaction
	named    bool       // the step has had all keys of its commands from the beginning
	record   *recording // what scripts run; nil: nobody wants to know
	after    []func()   // what is to be done when it has taken effect, at once
	last     []*Request // the same for what takes time: commands on all keys
}

// Do runs a command and appends its reply.
func (s *Step) Do(w *resp.Writer, spec *Spec, args [][]byte) {
	if s.session.Tracker != nil {
		s.h.readsWithin(s.session, spec, args)
	}
	switch {
	case !spec.arityOK(len(args)):
		w.Error(WrongArity(spec))
	case spec.Block != nil:
		s.attempt(w, spec, args)
	case spec.Run != nil && (spec.WaitsOf == nil || !spec.WaitsOf(args)):
		c := &s.command
		reply := c.Reply
		prepare(c, spec, args, 0)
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

// publish has a message published when the step has taken effect. The reply is about how many clients will get it.
func (s *Step) publish(w *resp.Writer, spec *Spec, args [][]byte) {
	channels := s.h.Cluster.Channels()
	m := (&Request{Args: copyOf(args), spec: spec}).message()
	w.Int(channels.Receivers(m))
	s.after = append(s.after, func() { channels.Publish(m, nil) })
}

// StoredDB is the number that the keys of the selected database are stored under.
func (s *Step) StoredDB() uint8 { return s.h.Cluster.Databases().Stored(s.session.DB) }

func (s *Step) request(w *resp.Writer, spec *Spec, args [][]byte) *Request {
	return &Request{
		Ctx: s.ctx, Handler: s.h, Session: s.session, Args: args, Quorum: s.quorum, Reply: w, spec: spec,
		Databases: s.h.Cluster.Databases(), Step: s,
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
	s.h.Run(s.Access, c)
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

// stepBody is the body of a step as the store runs it.
type stepBody struct {
	Step
	body  func(*Step)
	db    uint8 // that it begins with
	proto uint8
	// aside are the keys of the step while the body is rehearsed without them: see script_ask.go.
	aside []object.Key
}

// errMoreKeys ends a run that has met keys which the step does not have.
var errMoreKeys = errors.New("a step has met more keys")

// errRestless says that this did not end.
var errRestless = errors.New("the commands come to other keys each time they are run")

// Run runs the body once.
func (b *stepBody) Run(access *engine.Access) {
	b.run(access)
	if len(b.missed) > 0 || !b.ended && (b.aside != nil || b.scripting.answers.open != nil) {
		access.Drop(errMoreKeys)
	}
}

// run runs the body anew.
func (b *stepBody) run(access *engine.Access) {
	b.Access, b.missed, b.noted, b.events, b.after, b.last = access, nil, nil, nil, nil, nil
	b.ended = false
	b.beginAsking()
	b.session.DB = b.db
	b.session.SetProto(b.proto)
	b.body(&b.Step)
}

// A step that has not found all its keys ends after longestSearch, but not before it has run fewestRuns times: on many keys each run takes long.
const (
	longestSearch = 10 * time.Second
	fewestRuns    = 5
)

// stepping is a body on its way to a run that has all its keys. It is used again, so that a step allocates little.
type stepping struct {
	r         *Request
	step      cluster.Step
	session   resp.Session
	body      stepBody
	many      map[object.Key]struct{} // the keys of step, once there are many
	room      [usualKeys]object.Key   // for them, while there are few
	scripting scripting
	tell      func() // happened, made once
	began     time.Time
	runs      int // so far
	done      func(error)
	goOn      func() // ran, made once
}

func newStepping() *stepping {
	a := &stepping{}
	a.goOn = a.ran
	a.body.has, a.body.leads = a.has, func() bool { return a.step.Leads }
	a.tell = a.happened
	return a
}

// begin runs a body whose commands take effect as one, on any keys. keys are those that are known before. The body may be run several times, and the last run
// counts. An error says that none has taken effect, or, as that of a command, that it is not known whether all have. begin returns true when that is over;
// otherwise done is called once, later, from another goroutine.
func (r *Request) begin(keys []object.Key, readOnly bool, body func(*Step), done func(error)) (over bool, err error) {
	a := r.stepping(body)
	a.done, a.body.missed, a.step.ReadOnly = done, keys, readOnly
	if over, err = a.run(); over {
		a.release()
	}
	return over, err
}

// stepping is a body that is yet to run.
func (r *Request) stepping(body func(*Step)) *stepping {
	from := r.Session
	a := r.Handler.steppings.Get().(*stepping)
	a.r, a.began = r, time.Now()
	a.session = resp.Session{
		ID: from.ID, RemoteAddr: from.RemoteAddr, Persona: from.Persona, User: from.User, Account: from.Account, Tracker: from.Tracker, Authenticated: true,
	}
	b := &a.body
	b.h, b.session, b.ctx, b.quorum = r.Handler, &a.session, r.Ctx, r.Quorum
	b.body, b.db, b.proto = body, from.DB, from.Out.Proto
	a.step.Quorum, a.step.Body, a.step.By = r.Quorum, b, r.Handler.author(from)
	a.step.Keys, a.step.Happened, b.scripting = a.room[:0], a.tell, &a.scripting
	return a
}

// release gives the stepping back for another body.
func (a *stepping) release() {
	h := a.r.Handler
	a.r, a.done, a.many, a.runs, a.session = nil, nil, nil, 0, resp.Session{}
	a.body = stepBody{Step: Step{has: a.body.has, leads: a.body.leads}}
	a.step.Reset()
	clear(a.room[:])
	a.scripting.clear()
	h.steppings.Put(a)
}

// happened follows the run that has taken effect.
func (a *stepping) happened() {
	a.r.Handler.Cluster.Happened(a.body.events)
	for _, f := range a.body.after {
		f()
	}
}

// has reports whether the step has a key.
func (a *stepping) has(key object.Key) bool {
	if a.many == nil {
		return slices.Contains(a.step.Keys, key)
	}
	_, ok := a.many[key]
	return ok
}

// expect makes room for keys.
func (a *stepping) expect(more int) {
	if a.many != nil || more < manyKeys {
		return
	}
	a.many = make(map[object.Key]struct{}, len(a.step.Keys)+more)
	for _, key := range a.step.Keys {
		a.many[key] = struct{}{}
	}
	a.step.Keys = slices.Grow(a.step.Keys, more)
}

// add has the step have a key.
func (a *stepping) add(key object.Key) {
	if a.has(key) {
		return
	}
	a.step.Keys = append(a.step.Keys, key)
	switch {
	case a.many != nil:
		a.many[key] = struct{}{}
	case len(a.step.Keys) == manyKeys:
		a.many = make(map[object.Key]struct{}, 2*manyKeys)
		for _, key := range a.step.Keys {
			a.many[key] = struct{}{}
		}
	}
}

// chooseKeys gives the next run all keys that have been met, or none when it has to ask other nodes.
func (a *stepping) chooseKeys() {
	b := &a.body
	a.expect(len(b.aside) + len(b.missed))
	for _, keys := range [...][]object.Key{b.aside, b.missed} {
		for _, key := range keys {
			a.add(key)
		}
	}
	if b.aside = nil; a.scripting.answers.open != nil {
		b.aside, a.step.Keys, a.many = a.step.Keys, nil, nil
	}
	b.known = a.step.Keys
}

// run runs the body until it has met no more keys.
func (a *stepping) run() (over bool, err error) {
	for {
		a.chooseKeys()
		if !a.r.Handler.Cluster.Together(a.r.Ctx, &a.step, a.goOn) {
			return false, nil
		}
		if err, again := a.outcome(); !again {
			return true, err
		}
	}
}

// ran goes on after a run that took its time.
func (a *stepping) ran() {
	err, again := a.outcome()
	if again {
		var over bool
		if over, err = a.run(); !over {
			return
		}
	}
	done := a.done
	a.release()
	done(err)
}

func (a *stepping) outcome() (err error, again bool) {
	a.runs++
	switch {
	case !errors.Is(a.step.Err, errMoreKeys):
		return a.step.Err, false
	case a.runs >= fewestRuns && time.Since(a.began) > longestSearch:
		return errRestless, false
	}
	return nil, true
}

// Atomically is begin for a request that may wait.
func (r *Request) Atomically(keys []object.Key, readOnly bool, body func(*Step)) error {
	result := make(chan error, 1)
	if over, err := r.begin(keys, readOnly, body, func(err error) { result <- err }); over {
		return err
	}
	return <-result
}

// inStep reports whether a command that MayWait runs is to run as a step, so that what it does takes effect at once. MOVE sees to that itself.
func (s *Spec) inStep() bool {
	return s.Steps || s.onKeys() && s.Flags&(NoScript|Blocking) == 0 && !s.Waits && s.fullName != "move"
}

// AtOnce runs the request's command as a step.
func (r *Request) AtOnce() {
	out := resp.Writer{Proto: r.Reply.Proto}
	if err := r.alone(&out); err != nil {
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
	return r.begin(r.keys(), r.spec.changesNothing(), func(s *Step) {
		out.Buf = out.Buf[:0]
		s.named = r.spec.Merge != nil
		s.Do(out, r.spec, r.Args)
	}, done)
}

// alone is beginAlone for a request that may wait.
func (r *Request) alone(out *resp.Writer) error {
	if r.Handler.sendsSteps(r.Session) {
		if reply, ran, err := r.elsewhere([][][]byte{r.Args}, r.spec.changesNothing()); ran {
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

// ended replies to the command that ended the stretch, when its step is over.
func (p *pipeline) ended(r *Request, reply []byte, err error) {
	p.reply(r, reply, err)
	p.count()
}

// reply replies to a command that was run elsewhere.
func (p *pipeline) reply(r *Request, reply []byte, err error) {
	mark := len(p.s.Out.Buf)
	if err != nil {
		r.FailErr(err)
	} else {
		p.s.Out.Raw(reply)
	}
	p.replied(r.spec, mark)
}

// changesNothing reports whether a command has no effect on keys.
func (s *Spec) changesNothing() bool {
	return s.Flags&WriteFlag == 0 && (!s.Steps || s.Flags&ReadOnly != 0)
}
