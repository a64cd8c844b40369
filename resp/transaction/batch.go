package transaction

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Neighboring transactions in a pipeline run as one, with one exchange of messages and one write per store;
// batch_plan.go chooses them. A batch that has run for long enough commits what it has. A script that is slow or is
// killed aborts it, and each request then runs by itself.

const (
	// maxBatchTime is about how long a batch may hold its locks.
	maxBatchTime = 5 * time.Millisecond
	// maxBatchOutput is about how many reply bytes it may produce.
	maxBatchOutput = 2 << 20
	// largeObject is the size from which a key may end it: see runsApart.
	largeObject = 256 << 10
)

// Batch runs several requests as one transaction. It can be reused after Clear.
type Batch struct {
	Requests []Batched

	out    resp.Writer  // all replies
	ends   []int        // where each ends in out
	keys   []object.Key // named by Requests
	serial bool         // all requests are or none, since a serial transaction costs syncs, and has no fallback
	fits   int          // how many requests have fitted into every run so far
	fn     func(*Txn)   // run, bound once

	shape batchShape // of all requests
	kept  batchShape // see Keep
}

// Batched is a request of a Batch.
type Batched struct {
	command.Request
	Kind Kind
	// Queued are the commands of an EXEC, and otherwise nil.
	Queued [][][]byte
}

// appendKeys appends the keys that the request names, and reports whether it may write.
func (r *Batched) appendKeys(keys []object.Key, names *mem.Strings) (_ []object.Key, writes bool) {
	if r.Queued == nil {
		return appendNamedKeys(&r.Request, keys, names), !r.Spec().ChangesNothing()
	}
	for _, args := range r.Queued {
		var buf [command.UsualKeys][]byte
		spec := r.Handler.Table().Find(args)
		keys = appendKeys(keys, names, r.StoredDB(), spec.AppendKeyNames(buf[:0], args))
		writes = writes || !spec.ChangesNothing()
	}
	return keys, writes
}

// Ran returns how many of the requests a successful transaction has run. That is at least one.
func (b *Batch) Ran() int { return len(b.ends) }

// Start runs the requests. It returns true if they have completed; otherwise done is called later.
func (b *Batch) Start(done func(error)) (completed bool, err error) {
	if b.fn == nil {
		b.fn = b.run
	}
	lead := &b.Requests[b.shape.lead].Request
	lead.Ctx, b.out.Proto, b.fits = lead.Session.Context(), lead.Reply.Proto, len(b.Requests)
	if b.shape.writes {
		lead.Handler.NoteWrite()
	}
	a := acquireRunner(lead, b.fn)
	a.fn.batched = true
	a.txn.Splits = b.shape.mixed || b.Requests[0].Kind == SplitRead
	return a.begin(b.keys, !b.shape.writes, done)
}

// Reply returns the reply of request i, or nil if it has not run.
func (b *Batch) Reply(i int) []byte {
	switch {
	case i >= len(b.ends):
		return nil
	case i == 0:
		return b.out.Buf[:b.ends[0]]
	}
	return b.out.Buf[b.ends[i-1]:b.ends[i]]
}

// Clear drops the requests and their replies.
func (b *Batch) Clear() {
	b.kept, b.ends = batchShape{}, b.ends[:0]
	b.Trim()
	if cap(b.out.Buf) > keepReply {
		b.out.Buf = nil
	}
}

// errUnbatch means that the requests cannot share one transaction.
var errUnbatch = errors.New("the requests run one by one")

// run is the transaction function. It runs the requests in order.
func (b *Batch) run(s *Txn) {
	if !b.serial && s.h.Cluster.HasSerialKey(s.quorum, s.known) { // a script has not declared it
		s.Access.Refuse(errUnbatch)
		return
	}
	s.interruptible = b.shape.scripts
	b.out.Buf, b.ends = b.out.Buf[:0], b.ends[:0]
	began := s.h.Now()
	s.scripting.began = began
	for i := range b.fits {
		if i > 0 {
			s.scripting.began = s.h.Now()
		}
		if i > 0 && s.stopped() {
			s.Access.Refuse(errUnbatch)
			return
		}
		if len(b.out.Buf) > maxBatchOutput || s.scripting.began.Sub(began) > maxBatchTime ||
			(i > 0 && b.Requests[i].runsApart(s)) {
			b.fits = i
			return
		}
		s.followsRequest, s.admission, s.named = i > 0, command.Admission{}, s.hasKeysOf(&b.Requests[i].Request)
		b.Requests[i].run(s, &b.out)
		b.ends = append(b.ends, len(b.out.Buf))
		tooLong := b.Requests[i].Kind == SplitRead && bytes.HasPrefix(b.Reply(i), []byte("-")) // unless it is split
		if tooLong || !s.deferredOps.empty() {
			s.Access.Refuse(errUnbatch)
		}
	}
}

// runsApart reports whether a request would cost much more in the batch, because its key is large. A plain read could
// not stream its reply, and RENAME and MOVE rewrite a key that their transaction has changed.
func (r *Batched) runsApart(s *Txn) bool {
	costly := func(spec *command.Spec, args [][]byte) bool {
		moves := spec.Name == "rename" || spec.Name == "renamenx" || spec.Name == "move"
		paged := r.Kind == Plain && r.Queued == nil && spec.ChangesNothing() &&
			(spec.Flags&command.Fast == 0 || spec.Group == "string")
		var buf [command.UsualKeys][]byte
		return (moves || paged) && slices.ContainsFunc(spec.AppendKeyNames(buf[:0], args), s.isLarge)
	}
	return costly(r.Spec(), r.Args) ||
		slices.ContainsFunc(r.Queued, func(args [][]byte) bool { return costly(s.h.Table().Find(args), args) })
}

func (s *Txn) isLarge(name []byte) bool {
	key := object.Key{DB: s.StoredDB(), Name: string(name)}
	s.UseKey(key)
	o := s.Access.Raw(key)
	return o != nil && o.Size() > largeObject
}

func (r *Batched) run(s *Txn, w *resp.Writer) {
	if r.Queued == nil {
		s.Do(w, r.Spec(), r.Args)
		return
	}
	s.admission.Granted = true // see KindOfExec
	w.Array(len(r.Queued))
	for _, args := range r.Queued {
		if ran := s.doQueued(w, queued{spec: s.h.Table().Find(args), args: args}); !ran {
			return
		}
	}
}
