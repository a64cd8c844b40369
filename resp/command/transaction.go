package command

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	ErrExecAbort   = "EXECABORT Transaction discarded because of previous errors."
	errNotInMulti  = "ERR Command not allowed inside a transaction"
	errLongMulti   = "ERR the transaction is too long"
	ErrWatchInside = "ERR WATCH inside MULTI is not allowed"
)

// maxQueued bounds what a client may send between MULTI and EXEC, in bytes of memory.
const maxQueued = 512 << 20

// usuallyQueued is how many commands most transactions have at most.
const usuallyQueued = 8

// queuedSize is about what a queued argument takes besides its bytes.
const queuedSize = 32

func TransactionSpecs() []Spec {
	const flags = NoScript | Loading | Stale
	row := func(s Spec) Spec {
		if s.Arity == 0 {
			s.Arity = 1
		}
		s.Category, s.Group = CatTransaction, "transactions"
		return s
	}
	return []Spec{
		row(Spec{
			Name: "multi", Flags: flags | Fast | AllowBusy, Since: "1.2.0", Complexity: "O(1)", Summary: "Starts a transaction.", Local: beginMulti,
		}),
		row(Spec{
			Name: "exec", Flags: flags | SkipSlowlog, Since: "1.2.0", Complexity: "Depends on commands in the transaction",
			Summary: "Executes all commands in a transaction, on any keys.", MayWait: execMulti,
		}),
		row(Spec{
			Name: "discard", Flags: flags | Fast | AllowBusy, Since: "2.0.0", Complexity: "O(N), when N is the number of queued commands",
			Summary: "Discards a transaction.", Local: discardMulti,
		}),
		row(Spec{
			Name: "watch", Usage: "<key> ...",
			Arity: -2, Flags: flags | Fast | AllowBusy, FirstKey: 1, LastKey: -1, Step: 1, KeyFlags: []KeyFlags{KeyRO}, Since: "2.2.0",
			Complexity: "O(1) for every key.", Summary: "Has EXEC do nothing when one of the keys has changed by then.", MayWait: watchKeys,
		}),
		row(Spec{
			Name: "unwatch", Flags: flags | Fast | AllowBusy, Since: "2.2.0", Complexity: "O(1)", Summary: "Forgets about watched keys.", Local: unwatch,
		}),
		row(behalfSpec()),
	}
}

// MULTI
func beginMulti(r *Request) {
	if r.Session.Multi {
		r.Fail("ERR MULTI calls can not be nested")
		return
	}
	r.Session.Update(func() { r.Session.Multi = true })
	r.OK()
}

// DISCARD
func discardMulti(r *Request) {
	if !r.Session.Multi {
		r.Fail("ERR DISCARD without MULTI")
		return
	}
	EndMulti(r.Session)
	r.OK()
}

// EndMulti ends what MULTI and WATCH have begun.
func EndMulti(s *frontend.Session) {
	s.Update(func() { s.Multi, s.Transaction, s.Watched = false, frontend.Transaction{}, nil })
}

// RunsInMulti reports whether a command is run between MULTI and EXEC instead of queued.
func (s *Spec) RunsInMulti() bool {
	switch s.Name {
	case "multi", "exec", "discard", "watch", "quit", "reset":
		return s.Parent == nil
	default:
		return false
	}
}

// WATCH key [key ...]
func watchKeys(r *Request) {
	if r.Session.Multi {
		r.Fail(ErrWatchInside)
		return
	}
	var commands []*cluster.Command
	for _, key := range r.Args[1:] {
		commands = append(commands, r.Command([]byte("kindred.version"), key))
	}
	if !r.ExecuteAll(commands) {
		return
	}
	for i, c := range commands {
		_, version, _ := Header(c.Reply)
		r.Session.Update(func() {
			r.Session.Watched = append(r.Session.Watched, frontend.Watched{
				DB: c.DB, Shown: r.Session.DB, Name: string(r.Args[1+i]), Version: bytes.Clone(version[:versionSize]),
			})
		})
	}
	r.OK()
}

// UNWATCH
func unwatch(r *Request) {
	r.Session.Update(func() { r.Session.Watched = nil })
	r.OK()
}

// versionSize is the length of a version: whether the key exists, and its revision. Of a key that the store has
// forgotten it is forgotten and Access.Absence.
const versionSize = 9

const forgotten = 2

// kindred.version key
func KeyVersion(c *Call) { c.Reply.Bulk(versionOf(c.Access, c.Key(1))) }

func versionOf(access *engine.Access, key object.Key) []byte {
	o := access.Raw(key)
	version := make([]byte, versionSize)
	if access.Shown(o) != nil {
		version[0] = 1
	}
	if o != nil {
		binary.BigEndian.PutUint64(version[1:], uint64(o.Revision().Watched))
	} else if n := access.Absence(key); n > 0 {
		version[0] = forgotten
		binary.BigEndian.PutUint64(version[1:], uint64(n))
	}
	return version
}

// changed reports whether a watched key is not what it was.
func (s *Step) changed(watched []frontend.Watched) bool {
	return slices.ContainsFunc(watched, func(w frontend.Watched) bool {
		return s.h.Cluster.Databases().Stored(w.Shown) != w.DB || changedSince(s.Access, object.Key{DB: w.DB, Name: w.Name}, w.Version)
	})
}

// changedSince reports whether a key is not what it was at a version. That of a key that is gone is another when the store has let go of what was known of the removal.
func changedSince(access *engine.Access, key object.Key, version []byte) bool {
	now, nothing := versionOf(access, key), make([]byte, versionSize)
	gone := version[0] == 0 && (bytes.Equal(now, nothing) || now[0] == forgotten && !bytes.Equal(version, nothing))
	return !gone && !bytes.Equal(now, version)
}

// Queue queues a command for EXEC, and replies.
func (h *Handler) Queue(s *frontend.Session, spec *Spec, args [][]byte, scratch *Scratch) {
	t := &s.Transaction
	size := SizeOf(args) + len(args)*queuedSize
	switch {
	case spec.Flags&NoMulti != 0:
		failMulti(s)
		s.Out.Error(errNotInMulti)
	case t.Bytes+size > maxQueued:
		failMulti(s)
		s.Out.Error(errLongMulti)
	case h.Full() && h.deniesOOM(args):
		failMulti(s)
		h.Stats.reject(spec)
		s.Out.Error(ErrOutOfMemory)
	default:
		s.Update(func() {
			if t.Commands == nil {
				t.Commands = scratch.Commands.Take(usuallyQueued)[:0]
			}
			t.Commands = append(t.Commands, args)
			t.Bytes += size
		})
		s.Out.SimpleString("QUEUED")
	}
}

// KeepQueued copies the commands that this batch has queued: its memory is about to be given back. Most clients send a transaction in one piece, and
// then nothing is copied.
func KeepQueued(s *frontend.Session) {
	t := &s.Transaction
	if t.Kept == len(t.Commands) {
		return
	}
	commands := t.Commands
	if t.Kept == 0 {
		commands = slices.Clone(commands)
	}
	for i := t.Kept; i < len(commands); i++ {
		commands[i] = CopyOf(commands[i])
	}
	s.Update(func() { t.Commands, t.Kept = commands, len(commands) })
}

// failMulti has EXEC do nothing: a command since MULTI was refused.
func failMulti(s *frontend.Session) {
	if s.Multi {
		s.Update(func() { s.Transaction = frontend.Transaction{Faulty: true} })
	}
}
