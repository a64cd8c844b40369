package transaction

import (
	"bytes"
	"errors"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// A script that takes long must not keep others from its keys meanwhile, nor may a transaction with one. So it is ended
// after a moment, and begins again apart: it runs on what the store has, holds nothing, and what it does is dropped.
// Only its commands are noted, with their replies. When it is over they are run once more, as a step. If each gets the
// same reply, the script would have done the same there, so what they do counts, and the result is that of the script.
// If not, somebody has changed something, and the script begins again; after some times in the step, where it keeps
// others waiting.
//
// The replay does not hold the store either (see txn.Access.Leave): only its commit does. The same goes for the second
// run of a script that has too many commands to note.

var (
	// ErrSlowScript ends a script that keeps others waiting.
	ErrSlowScript = errors.New("the script takes long")
	// errOvertaken says that a command has another reply than when its script ran.
	errOvertaken = errors.New("the keys of the script are changed faster than it runs")
	// errUnrecorded says that a script has run more commands than are noted.
	errUnrecorded = errors.New("the script runs too many commands to run apart")
)

// triesApart is how often a script runs apart before others have to wait for it.
const triesApart = 3

// maxRecorded bounds the commands that are noted.
const maxRecorded = 100_000

// recording is what a script has run.
type recording struct {
	keys     []object.Key
	commands []recorded
	after    []func() // of the step, as last
	last     deferred
	calls    scriptCalls

	longestReply int  // of the step, for the next command
	hasEffects   bool // some command is an effect
}

// recorded is a command with its database and the digest of its reply.
type recorded struct {
	spec      *command.Spec
	args      [][]byte
	db        uint8
	proto     uint8
	admission command.Admission // before the command
	digest    uint64
	longest   int        // the bound on its reply
	effect    func(*Txn) // in place of a command: see databases.go
}

// add notes a command that was run. Of too many none counts. An entry that was added to a stream keeps the ID that it
// has got. It returns how many bytes that takes besides the arguments of a write, which the step has counted.
func (c *recording) add(r recorded, reply []byte) (size int) {
	if harmless(r.spec) || len(c.commands) > maxRecorded {
		return 0
	}
	size = sizeOfCopy(r.args)
	if r.spec.Flags&command.WriteFlag != 0 {
		size -= command.SizeOf(r.args)
	}
	r.args, r.digest, r.longest = command.CopyOf(r.args), xxh3.Hash(reply), c.longestReply
	if at := automaticID(r.spec, r.args); at > 0 && bytes.HasPrefix(reply, []byte("$")) {
		if id, _, ok := command.BulkOf(reply); ok {
			r.args[at] = bytes.Clone(id)
		}
	}
	c.commands = append(c.commands, r)
	return size
}

// addEffect notes a change that is no command on keys.
func (c *recording) addEffect(effect func(*Txn)) {
	c.hasEffects = true
	if len(c.commands) <= maxRecorded {
		c.commands = append(c.commands, recorded{effect: effect})
	}
}

// automaticID is the place of the ID in an XADD that leaves it to the store, and else 0.
func automaticID(spec *command.Spec, args [][]byte) int {
	if spec.FullName() != "xadd" {
		return 0
	}
	for i := 2; i < len(args); i++ {
		switch {
		case command.EqualFold(args[i], "nomkstream"):
		case command.EqualFold(args[i], "maxlen"), command.EqualFold(args[i], "minid"):
			if i++; i < len(args) && (string(args[i]) == "=" || string(args[i]) == "~") {
				i++
			}
		case command.EqualFold(args[i], "limit"):
			i++
		case string(args[i]) == "*":
			return i
		default:
			return 0
		}
	}
	return 0
}

// again runs the commands once more, and reports whether each has the reply that it had.
func (c *recording) again(s *Txn) bool {
	if len(c.commands) > maxRecorded {
		return false
	}
	defer s.boundReplies(0)
	var out resp.Writer
	for _, r := range c.commands {
		if r.effect != nil {
			r.effect(s)
			continue
		}
		out.Buf, out.Proto, s.session.DB, s.admission = out.Buf[:0], r.proto, r.db, r.admission
		s.boundReplies(r.longest)
		s.Do(&out, r.spec, r.args)
		if s.Access.Refused() != nil || xxh3.Hash(out.Buf) != r.digest {
			return false
		}
	}
	return true
}

// leave has the step that counts run without holding the store, and reports false when the run has to end for that.
// A flush stays: only in the store does it remove keys without leaving tombstones.
func (c *recording) leave(s *Txn) bool { return c.hasEffects || s.Access.Leave() }

// trialBody is a body whose effects are dropped.
type trialBody struct {
	*stepBody
	failed error // what it was refused for
}

// Run runs the body.
func (b *trialBody) Run(access *engine.Access) {
	b.run(access)
	b.failed = access.Refused()
	access.Refuse(errMoreKeys)
}

// tryBody runs a body on what the store has, without effect and without keeping anybody waiting.
// The caller ends the leases, also after an error.
func tryBody(r *command.Request, body func(*Txn)) (leases, error) {
	a := newStepOf(r, body)
	trial := &trialBody{stepBody: &a.body}
	a.step.Body = trial
	done := make(chan struct{})
	if !r.Handler.Cluster.Together(r.Ctx, &a.step, func() { close(done) }) {
		<-done
	}
	if !errors.Is(a.step.Err, errMoreKeys) {
		return a.body.leases, a.step.Err
	}
	return a.body.leases, trial.failed
}

// runApart runs a script that takes long.
func runApart(r *command.Request, out *resp.Writer, last *deferred) (err error) {
	*last, err = bodyApart(r, namedKeys(r), r.Spec().ChangesNothing(), func(*Txn) bool { return true }, func(s *Txn) {
		out.Buf = out.Buf[:0]
		s.Do(out, r.Spec(), r.Args)
	})
	return err
}

// bodyApart runs a body that has such a script. may is asked in the step that counts, and has it do nothing by false.
// last is what the script has left for its end.
func bodyApart(
	r *command.Request, keys []object.Key, readOnly bool, may func(*Txn) bool, body func(*Txn),
) (last deferred, err error) {
	record := &recording{}
	for range triesApart {
		last, err = onceApart(r, record, keys, readOnly, may, body)
		if errors.Is(err, errUnrecorded) {
			keys, record.commands = record.keys, nil
			break
		}
		if !errors.Is(err, errOvertaken) && !errors.Is(err, errLeaseFirst) {
			return last, err
		}
	}
	contended := !errors.Is(err, errUnrecorded)
	err = Atomically(r, keys, readOnly, func(s *Txn) {
		if !contended && !record.leave(s) {
			return
		}
		if may(s) {
			body(s)
		}
		last = s.last
	})
	return last, err
}

// onceApart runs a body without effect, and then its commands as a step.
func onceApart(
	r *command.Request, record *recording, keys []object.Key, readOnly bool, may func(*Txn) bool, body func(*Txn),
) (last deferred, err error) {
	counts := false
	held, err := tryBody(r, func(s *Txn) {
		*record = recording{} // a body that walks far begins again
		s.record = record
		body(s)
		record.keys, record.after, record.last = slices.Concat(keys, s.missed), s.after, s.last
		record.calls = s.scripting.calls
	})
	defer func() { held.end(counts && (err == nil || errors.Is(err, cluster.ErrNoQuorum))) }()
	switch {
	case err != nil:
		return last, err
	case len(record.commands) > maxRecorded:
		return last, errUnrecorded
	}
	err = Atomically(r, record.keys, readOnly, func(s *Txn) {
		counts = record.leave(s) && may(s)
		if !counts {
			return
		}
		if !record.again(s) {
			s.Access.Refuse(errOvertaken)
		}
		s.after, last = record.after, record.last
		s.scripting.calls = append(s.scripting.calls, record.calls...)
	})
	return last, err
}
