package command

import (
	"context"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Request is one command at the node that received it. It is valid while the command's Local or MayWait runs, Args and
// their bytes too.
type Request struct {
	// Ctx ends when the client is gone or the node stops. It is for MayWait only: nil in Local.
	Ctx     context.Context
	Handler *Handler
	Session *frontend.Session
	// Args are the command's name and arguments; their number suits the row's arity.
	Args [][]byte
	// Quorum is what the connection or the command asks for.
	Quorum quorum.Choice
	// Reply takes the reply: exactly one value. It is valid during the command only.
	Reply *resp.Writer

	spec       *Spec
	Databases  *metadata.Databases
	waited     bool        // by Await
	Pending    any         // what Quick has left to MayWait
	copied     int         // bytes of the copy of the batch, for Await
	innerBytes int         // of the replies that Execute has got in a step
	Step       Transaction // what the command is part of; nil in most
	Queued     bool        // EXEC runs it, outside its transaction
	shown      bool        // by MONITOR
}

// NewRequest returns the request for a command of a session, which replies to the session.
func (h *Handler) NewRequest(s *frontend.Session, spec *Spec, args [][]byte, choice quorum.Choice) Request {
	return Request{
		Handler: h, Session: s, Args: args, Quorum: choice, Reply: &s.Out, spec: spec, Databases: h.Cluster.Databases(),
	}
}

// RunMayWait runs the command's MayWait. copied is the size of the batch if that was copied for a long wait. It reports
// whether the client has waited, so that the session's earlier replies were sent.
func (r *Request) RunMayWait(copied int) (waited bool) {
	r.copied = copied
	r.spec.MayWait(r)
	return r.waited
}

// Copied is what RunMayWait was given.
func (r *Request) Copied() int { return r.copied }

// NoteRunning has CLIENT LIST show the command as the connection's latest.
func (r *Request) NoteRunning() { r.Session.Ran(&r.spec.fullName) }

// Shown reports whether MONITOR has shown the command already.
func (r *Request) Shown() bool { return r.shown }

// Spec is the command's row.
func (r *Request) Spec() *Spec { return r.spec }

// Settings are the node's now.
func (r *Request) Settings() *Settings { return r.Handler.Settings() }

// Key is the key that argument i names.
func (r *Request) Key(i int) object.Key { return object.Key{DB: r.StoredDB(), Name: string(r.Args[i])} }

// StoredDB is the number that the keys of the selected database are stored under. All steps of a command go to one,
// whatever SWAPDB does meanwhile.
func (r *Request) StoredDB() uint8 { return r.Databases.Stored(r.Session.DB) }

// Is reports whether argument i is the word, which is given in lower case.
func (r *Request) Is(i int, word string) bool { return EqualFold(r.Args[i], word) }

// Int reads argument i as a 64-bit integer. When it is none the error is the reply.
func (r *Request) Int(i int) (n int64, ok bool) {
	if n, ok = ParseInt(r.Args[i]); !ok {
		r.Fail(ErrNotInteger)
	}
	return n, ok
}

// Fail makes an error the reply: its full text, the code first.
func (r *Request) Fail(text string) { r.Reply.Error(text) }

// FailErr makes the reply of an error of the cluster.
func (r *Request) FailErr(err error) { r.Reply.Error(ErrorText(err)) }

// OK is the reply of a command that did what it was asked to.
func (r *Request) OK() { r.Reply.SimpleString("OK") }

// FailSubcommand is the reply to wrong arguments of a subcommand.
func (r *Request) FailSubcommand() { r.Fail(SubcommandFault(r.spec.Parent, r.Args)) }

// Command returns a keyed command of the table for the request's database and quorum, replying in RESP2. Its keys must
// be in one slot.
func (r *Request) Command(args ...[]byte) *cluster.Command {
	spec := r.Handler.table.Find(args)
	if spec == nil || spec.Run == nil || !spec.ArityOK(len(args)) {
		panic("command: a request made of what is no keyed command")
	}
	c := &cluster.Command{}
	first, _, _ := spec.Keys(args)
	Prepare(c, spec, args, object.SlotOf(args[first]))
	c.DB, c.Proto, c.Quorum = r.StoredDB(), 2, r.Quorum
	if r.Session.Replay {
		c.Mode |= cluster.Replay
	}
	return c
}

// Execute runs commands and waits until all have a reply or an error. Only MayWait may call it.
func (r *Request) Execute(commands ...*cluster.Command) {
	if r.Step != nil {
		for _, c := range commands {
			r.Step.RunPart(c, &r.innerBytes)
		}
		return
	}
	done := make(chan struct{})
	if !r.Handler.Cluster.Execute(commands, func() { close(done) }) {
		<-done
	}
}

// InStep reports whether the command is part of a step, as those of transactions and scripts are.
func (r *Request) InStep() bool { return r.Step != nil }

func WriteStrings(r *Request, list []string) {
	r.Reply.Array(len(list))
	for _, s := range list {
		r.Reply.BulkString(s)
	}
}

// Send sends bytes ahead of the reply, and takes them over. It waits until the client has taken most of what was sent
// before, and reports false when that is gone. Only MayWait may call it, in no step.
func (r *Request) Send(b []byte) bool {
	s := r.Session
	if before := s.Out.Buf; len(before) > 0 {
		s.Out.Buf = nil
		if !s.Send(before) {
			return false
		}
	}
	r.waited = true
	return s.Send(b)
}

// OnClusterPort reports whether the client came to the port that speaks Redis Cluster.
func (r *Request) OnClusterPort() bool { return r.Session.Persona == frontend.Cluster }

// Scope is what a command on many keys looks at.
func (r *Request) Scope() keyspace.Scope {
	if r.Session.Persona == frontend.Cluster {
		return keyspace.Own
	}
	return keyspace.Whole
}

// BulkOf is the first of some replies in RESP2, a bulk string or null, and what is behind it.
func BulkOf(reply []byte) (value, rest []byte, ok bool) {
	first, rest, ok := FirstReply(reply)
	n, value, _ := Header(first)
	switch {
	case !ok || first[0] != '$':
		return nil, nil, false
	case n < 0:
		return nil, rest, true
	default:
		return value[:n], rest, true
	}
}

// ExecuteAll runs commands. When one of them fails its error is the reply.
func (r *Request) ExecuteAll(commands []*cluster.Command) bool {
	r.Execute(commands...)
	for _, c := range commands {
		if Failed(c) {
			SendReply(r.Reply, c)
			return false
		}
	}
	return true
}

// FaultOf is the text of a command that failed.
func FaultOf(c *cluster.Command) string {
	if c.Err != nil {
		return ErrorText(c.Err)
	}
	return strings.TrimSuffix(string(c.Reply[1:]), "\r\n")
}

// Failed reports whether the reply of a command is an error.
func Failed(c *cluster.Command) bool { return c.Err != nil || len(c.Reply) > 0 && c.Reply[0] == '-' }

// SlotOfAll reports whether keys are all in one slot.
func SlotOfAll(key []byte, others [][]byte) bool {
	slot := object.SlotOf(key)
	return !slices.ContainsFunc(others, func(other []byte) bool { return object.SlotOf(other) != slot })
}

// SendReply appends the reply of a command that the cluster has run.
func SendReply(w *resp.Writer, c *cluster.Command) {
	c.Drop() // nobody wants it
	if c.Err != nil {
		w.Error(ErrorText(c.Err))
		return
	}
	w.Raw(c.Reply)
}

// Answer replies with what a transaction or another node has made of the command.
func (r *Request) Answer(reply []byte, err error) {
	if err != nil {
		r.FailErr(err)
		return
	}
	r.Reply.Raw(reply)
}

// RunHere runs a command on no keys, for a request that may wait.
func (r *Request) RunHere() {
	switch spec := r.spec; {
	case spec.Local != nil:
		spec.Local(r)
	case spec.Quick != nil && spec.Quick(r):
	default:
		spec.MayWait(r)
	}
}

// Transaction is what a command asks of the transaction that it is part of. *transaction.Txn implements it.
type Transaction interface {
	// RunPart runs a keyed command for Execute. bytes adds up the replies, which the request holds.
	RunPart(c *cluster.Command, bytes *int)
	// Flush and SwapDatabases take effect with the transaction.
	Flush(db int)
	SwapDatabases(a, b uint8)
}

// Flush removes the keys of a stored database, or of all for a negative number.
func (r *Request) Flush(db int) error {
	if r.Step == nil {
		return r.Handler.Cluster.Flush(r.Ctx, db)
	}
	r.Step.Flush(db)
	return nil
}

// SwapDatabases exchanges two databases.
func (r *Request) SwapDatabases(a, b uint8) error {
	if r.Step == nil {
		return r.Handler.Cluster.SwapDatabases(r.Ctx, a, b)
	}
	r.Step.SwapDatabases(a, b)
	return nil
}
