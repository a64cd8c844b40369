package transaction

import (
	"bytes"
	"strconv"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// An attempt of a blocking command is a transaction if it uses several slots. A node that forwards its transactions
// sends the client's command instead of the attempt, so that the user needs no other permission.

const attemptName = "kindred.attempt"

func attemptSpec() command.Spec {
	return command.Spec{
		Name: attemptName, Arity: -3, Since: command.Kindred, Complexity: "That of the command.", MayWait: runAttempt,
		Flags:   command.WriteFlag | command.NoScript | command.NoAuth | command.SkipMonitor,
		Summary: "Internal: runs a forwarded blocking command without blocking.",
	}
}

// StartAttempt runs r, the attempt of the blocking command sent on its keys up to the index last, as a transaction. It
// does not block, and may call done before it returns.
func StartAttempt(r *command.Request, sent [][]byte, last int, out *resp.Writer, done func(error)) {
	runHere := func() {
		if completed, err := beginSingle(r, out, done); completed {
			done(err)
		}
	}
	if !r.ForwardsTransaction() {
		runHere()
		return
	}
	go func() {
		args := append([][]byte{[]byte(attemptName), strconv.AppendInt(nil, int64(last), 10)}, sent...)
		reply, ran, err := runRemote(r, [][][]byte{args})
		if isUnknown(reply) {
			if args = r.Args; r.Spec().Fallback != nil {
				args = r.Spec().Fallback(args)
			}
			reply, ran, err = runRemote(r, [][][]byte{args})
		}
		if !ran {
			runHere()
			return
		}
		out.Raw(reply)
		done(err)
	}()
}

// isUnknown reports whether a reply is that of a node of an earlier release, which lacks the command.
func isUnknown(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-ERR unknown command")) }

// kindred.attempt last command [arg ...]
func runAttempt(r *command.Request) {
	h, s, args := r.Handler, r.Session, r.Args[2:]
	if s.RemoteAddr != command.PeerAddress {
		r.Fail(errNotBehalf)
		return
	}
	spec := h.TableFor(s).Find(args)
	if spec == nil || spec.Block == nil || !spec.ArityOK(len(args)) {
		r.Fail(command.ErrSyntax)
		return
	}
	if h.RefusesWaiter(r.Reply, s, spec, args) {
		return
	}
	inner := h.NewRequest(s, spec, args, r.Quorum)
	inner.Reply = r.Reply
	w, ok := spec.Block.Read(&inner)
	if !ok {
		return
	}
	last, ok := wire.ParseInt(r.Args[1])
	if !ok || last < 0 || last > int64(w.Last-w.First) {
		r.Fail(command.ErrSyntax)
		return
	}
	args = spec.Block.Attempt(args, &w, args[w.First:][:last+1])
	inner = h.NewRequest(s, h.Table().Find(args), args, r.Quorum)
	inner.Ctx, inner.Reply = r.Ctx, r.Reply
	RunAndReply(&inner)
}
