package transaction

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// A slow script, or an EXEC that contains one, must not keep its keys locked. So it is interrupted after MaxLockTime
// and rerun optimistically:
//
//   1. A trial run reads the local store without locks. Its writes are discarded, but its commands and their replies
//      are recorded.
//   2. The recorded commands are replayed in a transaction. If every reply matches, the script would have behaved the
//      same there, so the transaction commits, and the trial's result is the reply.
//   3. Otherwise a concurrent write has intervened, and the script starts over under locks. Keys that were written
//      during one run are usually written during the next too. Only a script that might hold its locks for too long
//      is first tried again without.
//
// None of these runs holds the store's shards, so only the clients of the script's keys wait for it.

var (
	// ErrSlowScript interrupts a script that has held its locks too long.
	ErrSlowScript = errors.New("the script takes long")
	// errConflict means that a replayed command returned a different reply than in the trial run.
	errConflict = errors.New("the keys of the script are changed faster than it runs")
	// errUnrecorded means that a script ran more than maxRecorded commands.
	errUnrecorded = errors.New("the script runs too many commands to record")
)

// optimisticTries is how often such a script runs optimistically before it runs under locks.
const optimisticTries = 3

// maxRecorded limits the commands in a recording.
const maxRecorded = 100_000

// recording is the log of a trial run.
type recording struct {
	keys        []object.Key
	commands    []recorded
	afterCommit []func() // copied from the Txn, like deferredOps
	deferredOps deferred
	calls       scriptCalls
	denials     denials

	maxReply int  // the reply limit for the next command
	writes   bool // also set by commands beyond maxRecorded
}

// recorded is a command with its database and the digest of its reply.
type recorded struct {
	spec      *command.Spec
	args      [][]byte
	db        uint8
	proto     uint8
	admission command.Admission // before the command
	seeds     rand.PCG          // likewise
	digest    uint64
	maxReply  int        // the limit on its reply
	effect    func(*Txn) // set instead of a command: see databases.go
}

// add records a command that ran. An XADD is recorded with the ID that it was given. A recording that exceeds
// maxRecorded is unusable. add returns the memory used, excluding the arguments of a write, which the transaction has
// already counted.
func (c *recording) add(r recorded, reply []byte) (size int) {
	c.writes = c.writes || r.spec.Flags&command.WriteFlag != 0
	if harmless(r.spec) || len(c.commands) > maxRecorded {
		return 0
	}
	size = sizeOfCopy(r.args)
	if r.spec.Flags&command.WriteFlag != 0 {
		size -= command.SizeOf(r.args)
	}
	r.args, r.digest, r.maxReply = command.CopyOf(r.args), xxh3.Hash(reply), c.maxReply
	if r.spec.FullName() == "xadd" {
		pinID(r.args, reply)
	}
	c.commands = mem.Push(c.commands, r)
	return size
}

// addEffect records a change that is not a keyed command.
func (c *recording) addEffect(effect func(*Txn)) {
	c.writes = true
	if len(c.commands) <= maxRecorded {
		c.commands = append(c.commands, recorded{effect: effect})
	}
}

// pinID replaces the * of an XADD with the ID in its reply, if it has one. With IDMP, no ID may be given.
func pinID(args [][]byte, reply []byte) {
	id, _, _ := command.BulkOf(reply)
	for i := 2; i < len(args) && id != nil; i++ {
		switch strings.ToLower(string(args[i])) {
		case "nomkstream", "keepref", "delref", "acked":
		case "maxlen", "minid":
			i++
			if i < len(args) && (string(args[i]) == "=" || string(args[i]) == "~") {
				i++
			}
		case "limit":
			i++
		case "*":
			args[i] = bytes.Clone(id)
			return
		default:
			return
		}
	}
}

// replay runs the recorded commands, and reports whether every reply matches.
func (c *recording) replay(s *Txn) bool {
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
		s.scripting.seeds = r.seeds
		s.boundReplies(r.maxReply)
		s.Do(&out, r.spec, r.args)
		if s.Access.Refused() != nil || xxh3.Hash(out.Buf) != r.digest {
			return false
		}
	}
	return true
}

// trialFunc is a transaction function whose effects are always discarded.
type trialFunc struct {
	*txnFunc
	failed error // why the run was refused, if it was
}

// Run runs the function and discards its effects.
func (b *trialFunc) Run(access *engine.Access) {
	b.run(access)
	b.failed = access.Refused()
	access.Refuse(errMoreKeys)
}

// trialRun runs fn on the local store, without effect and without locks. The caller must end the leases, even after an
// error.
func trialRun(r *command.Request, fn func(*Txn)) (leases, error) {
	a := acquireRunner(r, fn)
	trial := &trialFunc{txnFunc: &a.fn}
	a.txn.Func = trial
	done := make(chan struct{})
	if !r.Handler.Cluster.RunTxn(&a.txn, func() { close(done) }) {
		<-done
	}
	if !errors.Is(a.txn.Err, errMoreKeys) {
		return a.fn.leases, a.txn.Err
	}
	return a.fn.leases, trial.failed
}

// runOptimistic reruns a single slow script optimistically.
func runOptimistic(r *command.Request, out *resp.Writer, last *deferred) (err error) {
	*last, err = runFuncOptimistic(r, namedKeys(r), r.Spec().ChangesNothing(),
		func(*Txn) bool { return true }, func(s *Txn) {
			out.Buf = out.Buf[:0]
			s.Do(out, r.Spec(), r.Args)
			s.finishFlushes()
		})
	return err
}

// runFuncOptimistic runs a transaction function that contains a slow script. precondition is checked in the final
// transaction, which does nothing if it is false. last is the work deferred until after the commit.
func runFuncOptimistic(
	r *command.Request, keys []object.Key, readOnly bool, precondition func(*Txn) bool, fn func(*Txn),
) (last deferred, err error) {
	record := &recording{}
	tries := optimisticTries
	if storedElsewhere(r, keys) {
		tries = 0
	}
	for range tries {
		began := r.Handler.Now()
		last, err = tryOptimistic(r, record, keys, readOnly, precondition, fn)
		if errors.Is(err, errUnrecorded) {
			keys, record.commands = record.keys, nil
			break
		}
		if !errors.Is(err, errConflict) && !errors.Is(err, errLeaseFirst) {
			record.denials.logFor(r)
			return last, err
		}
		if errors.Is(err, errConflict) && r.Handler.Now().Sub(began) < r.Handler.Settings().BusyReplyThreshold/4 {
			break
		}
	}
	err = Atomically(r, keys, readOnly, func(s *Txn) {
		if !s.Access.RunOptimistically() {
			return
		}
		if precondition(s) {
			fn(s)
		}
		last = s.deferredOps
	})
	return last, err
}

// storedElsewhere reports whether one of the keys exists, but not in this node's store. A trial run would not find it,
// and might never end.
func storedElsewhere(r *command.Request, keys []object.Key) bool {
	var checks []*cluster.Command
	for _, key := range keys {
		if !r.Handler.Cluster.IsPrimary(key.Slot()) {
			c := r.Command([]byte("type"), []byte(key.Name))
			c.DB, c.Silent = key.DB, true
			checks = append(checks, c)
		}
	}
	if len(checks) == 0 {
		return false
	}
	r.Execute(checks...)
	return slices.ContainsFunc(checks, func(c *cluster.Command) bool { return string(c.Reply) != "+none\r\n" })
}

// tryOptimistic makes one attempt: a trial run of fn, then a replay of its commands in a transaction.
func tryOptimistic(
	r *command.Request, record *recording, keys []object.Key, readOnly bool, precondition func(*Txn) bool, fn func(
		*Txn,
	),
) (last deferred, err error) {
	counts := false
	held, err := trialRun(r, func(s *Txn) {
		*record = recording{} // a long scan restarts the function
		s.record = record
		fn(s)
		record.keys, record.afterCommit, record.deferredOps = slices.Concat(keys, s.missed),
			s.afterCommit, s.deferredOps
		record.calls, record.denials = s.scripting.calls, s.scripting.denials
	})
	defer func() { held.end(counts && (err == nil || errors.Is(err, cluster.ErrNoQuorum))) }()
	if err == nil && record.writes {
		err = r.Handler.Clients.AwaitUnpause(r.Ctx) // a pause that has begun meanwhile has not waited for the trial
	}
	switch {
	case err != nil:
		return last, err
	case len(record.commands) > maxRecorded:
		return last, errUnrecorded
	}
	replaying := *r
	if record.deferredOps.hasFlushed {
		replaying.Quorum = r.Handler.Cluster.RaiseReadQuorum(r.Quorum)
	}
	err = Atomically(&replaying, record.keys, readOnly, func(s *Txn) {
		last = deferred{} // of an optimistic run that was not valid
		counts = s.Access.RunOptimistically() && precondition(s)
		if !counts {
			return
		}
		if !record.replay(s) {
			s.Access.Refuse(errConflict)
		}
		s.afterCommit, last = record.afterCommit, record.deferredOps
		s.scripting.calls = append(s.scripting.calls, record.calls...)
	})
	return last, err
}
