package transaction

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	ErrExecAbort   = "EXECABORT Transaction discarded because of previous errors."
	errNotInMulti  = "ERR Command not allowed inside a transaction"
	errLongMulti   = "ERR the transaction is too long"
	ErrWatchInside = "ERR WATCH inside MULTI is not allowed"
)

// maxQueued limits the memory, in bytes, of the commands queued between MULTI and EXEC.
const maxQueued = 512 << 20

// usuallyQueued is the initial capacity of the queue, enough for most transactions.
const usuallyQueued = 8

// queuedSize is the approximate overhead of a queued argument, in bytes.
const queuedSize = 32

func Specs() []command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale
	row := func(s command.Spec) command.Spec {
		if s.Arity == 0 {
			s.Arity = 1
		}
		s.Category, s.Group = command.CatTransaction, "transactions"
		return s
	}
	return []command.Spec{
		row(command.Spec{
			Name: "multi", Flags: flags | command.Fast | command.AllowBusy, Since: "1.2.0", Complexity: "O(1)",
			Summary: "Starts a transaction.", Local: beginMulti,
		}),
		row(command.Spec{
			Name: "exec", Flags: flags | command.SkipSlowlog, Since: "1.2.0",
			Complexity: "Depends on commands in the transaction",
			Summary:    "Executes all commands in a transaction, on any keys.", MayWait: execMulti,
		}),
		row(command.Spec{
			Name: "discard", Flags: flags | command.Fast | command.AllowBusy, Since: "2.0.0",
			Complexity: "O(N), when N is the number of queued commands",
			Summary:    "Discards a transaction.", Local: discardMulti,
		}),
		row(command.Spec{
			Name: "watch", Usage: "<key> ...",
			Arity: -2, Flags: flags | command.Fast | command.AllowBusy, FirstKey: 1, LastKey: -1, KeyStep: 1,
			KeyFlags: []command.KeyFlags{command.KeyRO}, Since: "2.2.0",
			Complexity: "O(1) for every key.", Summary: "Has EXEC do nothing when one of the keys has changed by then.",
			MayWait: watchKeys,
		}),
		row(command.Spec{
			Name: "unwatch", Flags: flags | command.Fast | command.AllowBusy, Since: "2.2.0", Complexity: "O(1)",
			Summary: "Forgets about watched keys.", Local: unwatch,
		}),
		row(behalfSpec()), row(attemptSpec()), row(unblockSpec()),
	}
}

// MULTI
func beginMulti(r *command.Request) {
	if r.Session.Multi {
		r.Fail("ERR MULTI calls can not be nested")
		return
	}
	r.Session.Update(func() { r.Session.Multi, r.Session.Transaction.Quorum = true, r.Quorum })
	r.OK()
}

// DISCARD
func discardMulti(r *command.Request) {
	if !r.Session.Multi {
		r.Fail("ERR DISCARD without MULTI")
		return
	}
	command.EndMulti(r.Session)
	r.OK()
}

// WATCH key [key ...]
func watchKeys(r *command.Request) {
	if r.Session.Multi {
		r.Fail(ErrWatchInside)
		return
	}
	swaps := r.Handler.Cluster.Swaps(r.Session.DB)
	watched, expired, ok := readVersions(r, swaps)
	if len(expired) > 0 { // their removal changes their versions, so it must not come later
		r.Handler.Cluster.ExpireNow(expired)
		watched, _, ok = readVersions(r, swaps)
	}
	if ok {
		r.Session.Update(func() { r.Session.Watched = addWatched(r.Session.Watched, watched) })
		r.OK()
	}
}

// addWatched appends keys. So that watching one again and again takes no memory, it keeps only the first version of
// each: always in a short list, and in a long one before that would grow.
func addWatched(all, more []frontend.Watched) []frontend.Watched {
	const short = 16
	grows := len(all)+len(more) > cap(all)
	if all = append(all, more...); len(all) == 1 || (len(all) > short && !grows) {
		return all
	}
	type key struct {
		db   uint8
		name string
	}
	seen := map[key]bool{}
	all = slices.DeleteFunc(all, func(w frontend.Watched) (again bool) {
		k := key{w.Shown, w.Name}
		again, seen[k] = seen[k], true
		return again
	})
	if len(all) > short {
		all = slices.Grow(slices.Clip(all), len(all)/2)
	}
	return all
}

// readVersions reads the keys of WATCH, and also returns those that hold something expired. On failure it replies with
// an error.
func readVersions(r *command.Request, swaps uint32) (watched []frontend.Watched, expired []object.Key, ok bool) {
	var commands []*cluster.Command
	for _, key := range r.Args[1:] {
		commands = append(commands, r.Command([]byte("kindred.version"), key))
	}
	if !r.ExecuteAll(commands) {
		return nil, nil, false
	}
	for i, c := range commands {
		version, _, _ := command.BulkOf(c.Reply)
		w := frontend.Watched{
			DB: c.DB, Shown: r.Session.DB, Name: string(r.Args[1+i]), Version: bytes.Clone(version[:versionSize]),
			Swaps: swaps,
		}
		watched = append(watched, w)
		if len(version) > versionSize {
			expired = append(expired, object.Key{DB: w.DB, Name: w.Name})
		}
	}
	return watched, expired, true
}

// UNWATCH
func unwatch(r *command.Request) {
	r.Session.Update(func() { r.Session.Watched = nil })
	r.OK()
}

// versionSize is the length of a key's version: one byte for whether it exists, then its revision. A key that is
// absent from a standalone store has the byte forgotten, then its txn.Absence.
const versionSize = 9

const forgotten = 2

// kindred.version key: the version, and one more byte if the key or a field has expired and is still stored. For a
// serial key, its removal is then part of the same commit.
func KeyVersion(c *command.Call) {
	key := c.Key(1)
	version := versionOf(c.Access, key)
	if o := c.Access.Before(key); o != nil && !o.Tombstone() && c.Access.Visible(o) != o {
		version = append(version, 1)
	}
	c.Reply.Bulk(version)
}

func versionOf(access *engine.Access, key object.Key) []byte {
	o := access.Raw(key)
	version := make([]byte, versionSize)
	expiredFields := int64(0) // they change the key before their removal changes its revision
	if shown := access.Visible(o); shown != nil {
		version[0] = 1
		if shown != o {
			expiredFields = o.Count(object.Hash) - shown.Count(object.Hash)
		}
	}
	if absence, ok := access.Absence(key); ok {
		version[0] = forgotten
		binary.BigEndian.PutUint32(version[1:], absence.Created)
		binary.BigEndian.PutUint32(version[5:], absence.Removed)
	} else if o != nil {
		binary.BigEndian.PutUint64(version[1:], uint64(o.Revision().Watched)+uint64(expiredFields))
	}
	return version
}

// changed reports whether any watched key has changed since WATCH.
func (s *Txn) changed(watched []frontend.Watched) bool {
	return slices.ContainsFunc(watched, func(w frontend.Watched) bool {
		return swappedSince(s.h, w) || changedSince(s.Access, object.Key{DB: w.DB, Name: w.Name}, w.Version)
	})
}

// swappedSince reports whether a key's database was swapped since WATCH, even if it was swapped back.
func swappedSince(h *command.Handler, w frontend.Watched) bool {
	return h.Cluster.Databases().Stored(w.Shown) != w.DB || h.Cluster.Swaps(w.Shown) != w.Swaps
}

// changedSince reports whether a key has changed since version. Reaping a tombstone alters the version of a deleted
// key, and does not count as a change.
func changedSince(access *engine.Access, key object.Key, version []byte) bool {
	if e := access.Edited(key); e != nil && e.ChangesWatched() { // by an earlier transaction of the same commit
		return true
	}
	if version[0] == forgotten {
		created, removed := binary.BigEndian.Uint32(version[1:]), binary.BigEndian.Uint32(version[5:])
		return !access.AbsentSince(key, txn.Absence{Created: created, Removed: removed})
	}
	now := versionOf(access, key)
	gone := version[0] == 0 && bytes.Equal(now, make([]byte, versionSize))
	return !gone && !bytes.Equal(now, version)
}

// Queue queues a command for EXEC, and replies.
func Queue(h *command.Handler, s *frontend.Session, spec *command.Spec, args [][]byte, scratch *command.Scratch) {
	t := &s.Transaction
	size := command.SizeOf(args) + len(args)*queuedSize
	switch {
	case spec.Flags&command.NoMulti != 0:
		command.FailMulti(s)
		s.Out.Error(errNotInMulti)
	case t.Bytes+size > maxQueued:
		command.FailMulti(s)
		s.Out.Error(errLongMulti)
	case h.MemoryFull() && h.DeniesOOM(args):
		h.Reject(s, spec, command.ErrOutOfMemory)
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

// KeepQueued copies the commands queued by the current batch, whose memory is about to be released. Most clients send a
// whole transaction in one batch, and then nothing is copied.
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
		commands[i] = command.CopyOf(commands[i])
	}
	s.Update(func() { t.Commands, t.Kept = commands, len(commands) })
}
