package command

import (
	"context"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Request is one command at the node that received it. It is valid, as are the bytes of Args, only while the command's
// Local or MayWait runs.
type Request struct {
	// Ctx ends when the client is gone or the node stops. It may end waits and reads, but no write: the rest of the
	// pipeline still runs. So it never ends within a transaction. It is for MayWait only: nil in Local.
	Ctx     context.Context
	Handler *Handler
	Session *frontend.Session
	// Args are the command's name and arguments. Their number satisfies the Spec's arity.
	Args [][]byte
	// Quorum is the quorum chosen by the connection or the command.
	Quorum ring.Quorum
	// Reply receives the reply: exactly one value. It is valid only during the command.
	Reply *resp.Writer

	spec       *Spec
	Databases  *metadata.Databases
	waited     bool        // the client blocked, so earlier replies were sent
	Pending    bool        // Quick has done a part, which MayWait must not repeat
	copied     int         // size of the batch's copy, for Await
	innerBytes int         // size of the replies that Execute got in a transaction
	Txn        Transaction // the enclosing transaction, or nil
	Queued     bool        // EXEC runs it, outside its transaction
	shown      bool        // MONITOR has shown it
}

// NewRequest returns a request that replies to the session's output.
func (h *Handler) NewRequest(s *frontend.Session, spec *Spec, args [][]byte, choice ring.Quorum) Request {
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

// Copied returns the size passed to RunMayWait.
func (r *Request) Copied() int { return r.copied }

// NoteRunning makes CLIENT LIST show the command as the connection's latest.
func (r *Request) NoteRunning() { r.Session.SetLastCommand(&r.spec.fullName) }

// Shown reports whether MONITOR has shown the command already.
func (r *Request) Shown() bool { return r.shown }

// Spec returns the command's Spec.
func (r *Request) Spec() *Spec { return r.spec }

// Settings returns the node's current settings.
func (r *Request) Settings() *Settings { return r.Handler.Settings() }

// Key returns argument i as a key in the selected database.
func (r *Request) Key(i int) object.Key { return object.Key{DB: r.StoredDB(), Name: string(r.Args[i])} }

// StoredDB returns the stored number of the selected database. It is the same for all parts of a command, even if
// SWAPDB runs meanwhile.
func (r *Request) StoredDB() uint8 { return r.Databases.Stored(r.Session.DB) }

// Is reports whether argument i equals word, ignoring case. word must be in lower case.
func (r *Request) Is(i int, word string) bool { return EqualFold(r.Args[i], word) }

// Int parses argument i as a 64-bit integer. On failure it replies with an error.
func (r *Request) Int(i int) (n int64, ok bool) {
	n, ok = wire.ParseInt(r.Args[i])
	if !ok {
		r.Fail(ErrNotInteger)
	}
	return n, ok
}

// Fail replies with an error. text starts with the error code.
func (r *Request) Fail(text string) { r.Reply.Error(text) }

// FailErr replies with an error from the cluster.
func (r *Request) FailErr(err error) { r.Reply.Error(r.Handler.ErrorTextFor(r.Session, err)) }

// OK replies +OK.
func (r *Request) OK() { r.Reply.OK() }

// FailSubcommand replies that the subcommand or its arguments are invalid.
func (r *Request) FailSubcommand() { r.Fail(SubcommandError(r.spec.Parent, r.Args)) }

// Command returns a keyed command of the table for the request's database and quorum, replying in RESP2. Outside a
// transaction, its keys must be in one slot.
func (r *Request) Command(args ...[]byte) *cluster.Command {
	spec := r.Handler.table.Find(args)
	if spec == nil || spec.Run == nil || !spec.ArityOK(len(args)) {
		panic("command: Request.Command needs a keyed command")
	}
	c := &cluster.Command{}
	first, _, _ := spec.Keys(args)
	Prepare(c, spec, args, object.SlotOf(args[first]))
	r.Handler.ApplySession(c, spec, r.Session)
	c.DB, c.Proto, c.Quorum = r.StoredDB(), 2, r.Quorum
	return c
}

// Execute runs commands and waits until all have a reply or an error. Only MayWait may call it.
func (r *Request) Execute(commands ...*cluster.Command) {
	if r.Txn != nil {
		for _, c := range commands {
			r.Txn.RunPart(c, &r.innerBytes)
		}
		return
	}
	done := make(chan struct{})
	if !r.Handler.Cluster.Execute(commands, func() { close(done) }) {
		<-done
	}
}

// InTxn reports whether the command runs inside a transaction, such as EXEC or a script.
func (r *Request) InTxn() bool { return r.Txn != nil }

func WriteStrings(r *Request, list []string) {
	r.Reply.Array(len(list))
	for _, s := range list {
		r.Reply.BulkString(s)
	}
}

// Send sends b ahead of the reply and takes ownership of it. It blocks until the client has read most earlier output,
// and reports false if the client is gone. Only MayWait may call it, outside a transaction.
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

// OnClusterPort reports whether the client came to the port that speaks Redis Cluster, on this node or another.
func (r *Request) OnClusterPort() bool {
	return r.Session.Persona == frontend.Cluster || r.Session.ForwardedRules.Databases > 0
}

// Scope returns the slots that a keyspace command covers: on the cluster port those of the client's node, otherwise
// all. An earlier release forwards scripts without its slots, so they cover all too.
func (r *Request) Scope() keyspace.Scope {
	if r.Session.Persona == frontend.Cluster {
		return keyspace.Own
	}
	return keyspace.Scope(r.Session.ForwardedRules.Scope)
}

// BulkOf parses the first RESP2 value of reply, a bulk string or null, and returns it with the remaining bytes.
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

// ExecuteAll runs commands. If one fails, it replies with that error and returns false.
func (r *Request) ExecuteAll(commands []*cluster.Command) bool {
	r.Execute(commands...)
	for _, c := range commands {
		if Failed(c) {
			r.SendReply(c)
			return false
		}
	}
	return true
}

// FailureText returns the error text of a failed command.
func FailureText(c *cluster.Command) string {
	if c.Err != nil {
		return ErrorText(c.Err)
	}
	return strings.TrimSuffix(string(c.Reply[1:]), "\r\n")
}

// Failed reports whether the reply of a command is an error.
func Failed(c *cluster.Command) bool { return c.Err != nil || (len(c.Reply) > 0 && c.Reply[0] == '-') }

// SendReply appends the reply of a command that the cluster has run.
func (r *Request) SendReply(c *cluster.Command) { r.Handler.SendReply(r.Session, r.Reply, c) }

// SendReply is Request.SendReply for a command without a Request.
func (h *Handler) SendReply(s *frontend.Session, w *resp.Writer, c *cluster.Command) {
	c.Drop() // release any further pages
	if c.Err != nil {
		w.Error(h.ErrorTextFor(s, c.Err))
		return
	}
	w.Raw(c.Reply)
}

// ReplyWith replies with the result of a transaction or a forwarded request.
func (r *Request) ReplyWith(reply []byte, err error) {
	if err != nil {
		r.FailErr(err)
		return
	}
	r.Reply.Raw(reply)
}

// RunLocal runs a keyless command on the calling goroutine, which must be allowed to block.
func (r *Request) RunLocal() {
	spec := r.spec
	if spec.Local != nil {
		spec.Local(r)
		return
	}
	if spec.Quick != nil && !spec.Pushes {
		replied := spec.Quick(r)
		if replied {
			return
		}
	}
	spec.MayWait(r)
}

// Transaction is what a command needs from its enclosing transaction. *transaction.Txn implements it.
type Transaction interface {
	// RunPart runs a keyed command for Execute. bytes accumulates the size of the replies, which the request retains.
	RunPart(c *cluster.Command, bytes *int)
	// Flush and SwapDatabases take effect with the transaction.
	Flush(db int)
	SwapDatabases(a, b uint8)
	// InScript reports whether a script has called the command.
	InScript() bool
}

// Flush removes the keys of a stored database, or of all for a negative number.
func (r *Request) Flush(db int) error {
	if err := r.Handler.Cluster.Regions().MayFlush(); err != nil {
		return err
	}
	if r.Txn != nil {
		r.Txn.Flush(db)
		return nil
	}
	if err := r.RunFlush(db); err != nil {
		return err
	}
	return r.Handler.Cluster.ConfirmRegions(r.Quorum.Regions)
}

// RestoreProgress is the shared setting that holds the progress of a restore.
const RestoreProgress = "restore/progress"

// FollowFlushed is the shared setting that exists once a client has flushed the copy of a Redis that is being followed.
const FollowFlushed = FollowPrefix + "flushed"

// ForgetRestore makes an interrupted restore start over, because the keys that it has written may be gone.
func (h *Handler) ForgetRestore() error {
	if _, restoring := h.Accounts.Shared.Get(RestoreProgress); !restoring {
		return nil
	}
	return h.Accounts.Shared.Delete(RestoreProgress)
}

// NoteFlush records that the progress of a restore or of following a Redis does not describe the keys any more.
func (r *Request) NoteFlush() error {
	h := r.Handler
	err := h.ForgetRestore()
	if err == nil && h.Follower != nil && r.Session.Account != h.Accounts.inner {
		if target, _ := h.Follower.State(); target != nil {
			err = h.Accounts.Shared.Set(FollowFlushed, []byte{1})
		}
	}
	return err
}

// RunFlush runs a flush outside any transaction.
func (r *Request) RunFlush(db int) error {
	if err := r.NoteFlush(); err != nil {
		return err
	}
	return r.Handler.Cluster.Flush(db)
}

// RunSwap runs a swap outside any transaction.
func (r *Request) RunSwap(a, b uint8) error {
	if err := r.Handler.ForgetRestore(); err != nil {
		return err
	}
	return r.Handler.Cluster.SwapDatabases(a, b)
}

// SwapDatabases exchanges two databases.
func (r *Request) SwapDatabases(a, b uint8) error {
	if r.Handler.Cluster.Regions().Linked() {
		return region.ErrSwap
	}
	if r.Txn == nil {
		return r.RunSwap(a, b)
	}
	r.Txn.SwapDatabases(a, b)
	return nil
}
