package transaction

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// stepBody is the body of a step as the store runs it.
type stepBody struct {
	Txn
	body  func(*Txn)
	db    uint8 // that it begins with
	proto uint8
	names int // bytes of all keys that earlier runs have met
	// aside are the keys of the step while the body is rehearsed without them: see rehearsal.go.
	aside []object.Key
}

// errMoreKeys ends a run that has met keys which the step does not have.
var errMoreKeys = errors.New("a step has met more keys")

// errRestless says that this did not end.
var errRestless = errors.New("the commands come to other keys each time they are run")

// Run runs the body once.
func (b *stepBody) Run(access *engine.Access) {
	defer b.leases.end(false) // after a panic
	b.run(access)
	if len(b.missed) > 0 || !b.ended && (b.aside != nil || b.scripting.answers.open != nil) {
		access.Drop(errMoreKeys)
	}
	b.leases.end(access.Refused() == nil)
}

// run runs the body anew.
func (b *stepBody) run(access *engine.Access) {
	b.Access, b.missed, b.noted, b.events, b.after = access, nil, nil, nil, nil
	b.ended, b.admission, b.last, b.flushed = false, command.Admission{}, deferred{}, nil
	b.scripting.calls = b.scripting.calls[:0]
	b.footprint = footprint{names: b.names}
	b.leases.end(false) // of a trial that begins again
	b.beginAsking()
	b.session.DB = b.db
	b.session.SetProto(b.proto)
	if b.session.Replay {
		access.Replay()
	}
	b.body(&b.Txn)
}

// A step that has not found all its keys ends after longestSearch, but not before it has run fewestRuns times:
// on many keys each run takes long.
const (
	longestSearch = 10 * time.Second
	fewestRuns    = 5
)

// stepping is a body on its way to a run that has all its keys. It is used again, so that a step allocates little.
type stepping struct {
	r         *command.Request
	step      cluster.Step
	session   frontend.Session
	body      stepBody
	many      map[object.Key]struct{}       // the keys of step, once there are many
	room      [command.UsualKeys]object.Key // for them, while there are few
	scripting scripting
	tell      func() // happened, made once
	began     time.Time
	runs      int // so far
	done      func(error)
	goOn      func() // ran, made once
}

// steppings are for reuse.
var steppings sync.Pool

func newStepping() *stepping {
	a := &stepping{}
	a.goOn = a.ran
	a.body.has, a.body.leads = a.has, func() bool { return a.step.Leads }
	a.tell = a.happened
	return a
}

// beginTransaction runs a body whose commands take effect as one, on any keys. keys are those that are known before.
// The body may be run several times, and the last run counts. An error says that none has taken effect, or, as that of
// a command, that it is not known whether all have. begin returns true when that is over; otherwise done is called
// once, later, from another goroutine.
func beginTransaction(
	r *command.Request, keys []object.Key, readOnly bool, body func(*Txn), done func(error),
) (over bool, err error) {
	a := newStepOf(r, body)
	a.done, a.body.missed, a.step.ReadOnly = done, keys, readOnly
	if over, err = a.run(); over {
		a.release()
	}
	return over, err
}

// newStepOf is a body that is yet to run.
func newStepOf(r *command.Request, body func(*Txn)) *stepping {
	from := r.Session
	a, reused := steppings.Get().(*stepping)
	if !reused {
		a = newStepping()
	}
	a.r, a.began = r, time.Now()
	a.session = frontend.Session{
		ID: from.ID, RemoteAddr: from.RemoteAddr, Persona: from.Persona, User: from.User, Account: from.Account,
		Tracker: from.Tracker, Replay: from.Replay, Authenticated: true,
	}
	b := &a.body
	b.h, b.session, b.ctx, b.quorum = r.Handler, &a.session, r.Ctx, r.Quorum
	b.body, b.db, b.proto = body, from.DB, from.Out.Proto
	a.step.Quorum, a.step.Body, a.step.By = r.Quorum, b, r.Handler.Author(from)
	a.step.Keys, a.step.Happened, b.scripting = a.room[:0], a.tell, &a.scripting
	return a
}

// release gives the stepping back for another body.
func (a *stepping) release() {
	a.r, a.done, a.many, a.runs, a.session = nil, nil, nil, 0, frontend.Session{}
	a.body = stepBody{Txn: Txn{has: a.body.has, leads: a.body.leads}}
	a.step.Reset()
	clear(a.room[:])
	a.scripting.clear()
	steppings.Put(a)
}

// happened follows the run that has taken effect.
func (a *stepping) happened() {
	a.r.Handler.Cluster.Happened(a.body.events)
	a.r.Handler.Stats.AddCalls(a.scripting.calls...)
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
	a.body.names += len(key.Name)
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
		b.aside, a.step.Keys, a.many, b.names = a.step.Keys, nil, nil, 0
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
func Atomically(r *command.Request, keys []object.Key, readOnly bool, body func(*Txn)) error {
	result := make(chan error, 1)
	if over, err := beginTransaction(r, keys, readOnly, body, func(err error) { result <- err }); over {
		return err
	}
	return <-result
}
