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
	"github.com/kindredkv/kindred/resp/frontend"
)

// Consecutive scripts in a pipeline run as one transaction, with one exchange of messages and one write per store. So
// do consecutive commands and EXECs on several slots. A batch that has run for long enough commits what it has. A
// script that is slow or is killed aborts it, and each request then runs by itself.

const (
	// maxBatchTime is about how long a batch may hold its locks.
	maxBatchTime = 5 * time.Millisecond
	// maxBatchOutput is about how many reply bytes it may produce.
	maxBatchOutput = 2 << 20
	// maxBatchKeys is well below the limit of an ordered transaction.
	maxBatchKeys = 512
	// MaxBatched limits the requests of a batch, and the commands of each EXEC.
	MaxBatched = 32
)

// Batch runs several requests as one transaction. It can be reused after Clear.
type Batch struct {
	Requests []Batched

	out    resp.Writer  // all replies
	ends   []int        // where each ends in out
	keys   []object.Key // named by Requests
	writes bool
	serial bool       // all requests are or none, since a serial transaction costs syncs, and has no fallback
	lead   int        // the request whose mode the transaction takes, which is blind only if all are
	fits   int        // how many requests have fitted into every run so far
	fn     func(*Txn) // run, bound once
}

// Batched is a request of a Batch.
type Batched struct {
	command.Request
	// Queued are the commands of an EXEC, and otherwise nil.
	Queued [][][]byte
}

// mayShare reports whether a keyed command is as cheap in a batch as by itself. RENAME and MOVE rewrite a key that
// their transaction has changed.
func mayShare(spec *command.Spec, args [][]byte) bool {
	return spec != nil && spec.Run != nil && spec.NeedsTransaction() && spec.ArityOK(len(args)) &&
		spec.Flags&command.NoMulti == 0 && spec.Name != "rename" && spec.Name != "renamenx" && spec.Name != "move"
}

// Batches reports whether a command would be a transaction of its own, and may share one.
func Batches(spec *command.Spec, args [][]byte) bool {
	return spec.IsScript || mayShare(spec, args) && spec.CrossesSlots(args)
}

// BatchesExec is Batches for an EXEC of some commands.
func BatchesExec(h *command.Handler, s *frontend.Session, queued [][][]byte) bool {
	apart := func(args [][]byte) bool { return !mayShare(h.Table().Find(args), args) }
	return len(queued) <= MaxBatched && len(s.Watched) == 0 && !h.MemoryFull() && !h.Cluster.Monitor().Wanted() &&
		!slices.ContainsFunc(queued, apart) && h.CrossSlots(queued)
}

// Add adds a request, or reports false if it does not fit the batch.
func (b *Batch) Add(r *Batched, names *mem.Strings) bool {
	keys, writes, blind := b.keys, false, r.Queued == nil && isBlind(r.Spec())
	if r.Queued == nil {
		keys, writes = appendNamedKeys(&r.Request, keys, names), !r.Spec().ChangesNothing()
	}
	for _, args := range r.Queued {
		var buf [command.UsualKeys][]byte
		spec := r.Handler.Table().Find(args)
		keys = appendKeys(keys, names, r.StoredDB(), spec.AppendKeyNames(buf[:0], args))
		writes = writes || !spec.ChangesNothing()
	}
	serial := r.Handler.Cluster.HasSerialKey(r.Quorum, keys[len(b.keys):])
	if len(b.Requests) > 0 && serial != b.serial {
		return false
	}
	if slices.Equal(b.keys, keys[len(b.keys):]) { // as for the scripts of one queue
		keys = keys[:len(b.keys)]
	}
	if len(b.Requests) == MaxBatched || len(keys) > maxBatchKeys {
		return false
	}
	if !blind {
		b.lead = len(b.Requests)
	}
	b.Requests, b.keys, b.writes, b.serial = append(b.Requests, *r), keys, b.writes || writes, serial
	return true
}

// Ran returns how many of the requests a successful transaction has run. That is at least one.
func (b *Batch) Ran() int { return len(b.ends) }

// Start runs the requests. It returns true if they have completed; otherwise done is called later.
func (b *Batch) Start(done func(error)) (completed bool, err error) {
	if b.fn == nil {
		b.fn = b.run
	}
	lead := &b.Requests[b.lead].Request
	lead.Ctx, b.out.Proto, b.fits = lead.Session.Context(), lead.Reply.Proto, len(b.Requests)
	if b.writes {
		lead.Handler.NoteWrite()
	}
	a := acquireRunner(lead, b.fn)
	a.txn.Splits = lead.Spec().ReadsEachKey()
	return a.begin(b.keys, !b.writes, done)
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
	clear(b.Requests)
	clear(b.keys)
	b.Requests, b.ends, b.keys, b.writes, b.lead = b.Requests[:0], b.ends[:0], b.keys[:0], false, 0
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
	s.interruptible = b.Requests[0].Spec().IsScript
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
		if len(b.out.Buf) > maxBatchOutput || s.scripting.began.Sub(began) > maxBatchTime {
			b.fits = i
			return
		}
		s.followsScript, s.admission, s.named = i > 0, command.Admission{}, s.hasKeysOf(&b.Requests[i].Request)
		b.Requests[i].run(s, &b.out)
		b.ends = append(b.ends, len(b.out.Buf))
		tooLong := b.Requests[i].Spec().ReadsEachKey() && bytes.HasPrefix(b.Reply(i), []byte("-")) // unless it is split
		if tooLong || !s.deferredOps.empty() {
			s.Access.Refuse(errUnbatch)
		}
	}
}

func (r *Batched) run(s *Txn, w *resp.Writer) {
	if r.Queued == nil {
		s.Do(w, r.Spec(), r.Args)
		return
	}
	s.admission.Granted = true // see BatchesExec
	w.Array(len(r.Queued))
	for _, args := range r.Queued {
		if ran := s.doQueued(w, queued{spec: s.h.Table().Find(args), args: args}); !ran {
			return
		}
	}
}
