package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

func (rep *replica) newWork(peer string) *replicaWork {
	work := rep.works.Get().(*replicaWork)
	work.merging = rep.mergingOf(peer)
	return work
}

func (rep *replica) mergingOf(peer string) *atomic.Int64 {
	if n, ok := rep.merging.Load(peer); ok {
		return n.(*atomic.Int64)
	}
	n, _ := rep.merging.LoadOrStore(peer, new(atomic.Int64))
	return n.(*atomic.Int64)
}

// replicaWork is the work of one ServeBatch: changes to apply and digests to compare. It is pooled, and so are the
// payloads of its requests and the objects decoded from them: the store must copy what it keeps of a merged object.
type replicaWork struct {
	rep      *replica
	merging  *atomic.Int64
	finish   func()       // w.done, bound once
	lookedUp func()       // w.answerDigests, bound once
	view     *engine.View // see compare
	changes  []incoming
	queries  []digestQuery
	requests []servedRequest
	tasks    []*engine.Task
	reply    []byte
	names    mem.Strings
	rooms    mem.Arena[object.Room]
}

// servedRequest is a request with its range of replicaWork.changes or replicaWork.queries.
type servedRequest struct {
	request  *transport.Request
	from, to int
}

func (r *servedRequest) isReplicate() bool { return r.request.Kind == KindReplicate }

// submit starts the work. If no change from this peer is pending, here or in earlier work, digests are compared at once
// on a view. Otherwise everything runs on the shards, in order.
func (w *replicaWork) submit() {
	if len(w.changes) == 0 && w.merging.Load() == 0 {
		w.compare()
		return
	}
	for i := range w.requests {
		r := &w.requests[i]
		if len(r.request.Payload) > transport.MaxShort {
			r.request.KeepAlive()
		}
		for j := r.from; j < r.to; j++ {
			if r.isReplicate() {
				in := &w.changes[j]
				in.Slot, in.Func, in.Unreported = in.key.Slot(), in, true
				w.tasks = append(w.tasks, &in.Task)
			} else {
				q := &w.queries[j]
				q.Slot, q.Func = q.key.Slot(), q
				w.tasks = append(w.tasks, &q.Task)
			}
		}
	}
	w.merging.Add(1)
	callIfFinished(w.rep.Store.Do(w.tasks, w.finish), w.finish)
}

func (w *replicaWork) done() {
	w.merging.Add(-1)
	for i := range w.requests {
		r := &w.requests[i]
		w.reply = w.reply[:0]
		status := StatusOK
		for j := r.from; j < r.to; j++ {
			if r.isReplicate() {
				in := &w.changes[j]
				if in.Err != nil {
					w.rep.refused(in.Err, in.key, slices.Clone(in.context()))
					in.forget()
				}
				w.reply = append(w.reply, in.status())
				continue
			}
			if w.queries[j].Err != nil {
				status = StatusRefused // the local copy cannot be read, or is too large for a message
			}
			w.appendAnswer(r.request, &w.queries[j])
		}
		w.respond(r, status)
	}
	w.recycle()
}

// respond answers a request with w.reply. A long reply then belongs to the transport, and its buffer cannot be reused.
func (w *replicaWork) respond(r *servedRequest, status uint8) {
	exposed := w.exposed(r)
	w.rep.respondWhenShared(r.request, status, w.reply, exposed)
	if len(exposed) == 0 {
		r.request.Free()
	}
	if len(w.reply) > transport.MaxShort {
		w.reply = nil
	}
}

// keptServed bounds the changes and queries of pooled work.
const keptServed = 2048

func (w *replicaWork) recycle() {
	if cap(w.changes)+cap(w.queries) > 2*keptServed || cap(w.reply) > keptEnvelope {
		return
	}
	w.rooms.Clear()
	clear(w.changes)
	clear(w.queries)
	clear(w.requests)
	clear(w.tasks)
	w.changes, w.queries, w.requests, w.tasks = w.changes[:0], w.queries[:0], w.requests[:0], w.tasks[:0]
	w.merging = nil
	w.rep.works.Put(w)
}

// incoming is a task that applies another coordinator's change to the local store.
type incoming struct {
	engine.Task
	key     object.Key
	object  *object.Object
	delta   *object.Delta
	encoded []byte // the encoding of delta
	gap     bool
	journal *journal.Journal // may be nil
	vote
}

// Run merges the change.
func (i *incoming) Run(access *engine.Access) {
	admitted := i.admits(access.Now())
	if !admitted && !mutant.AcceptsFenced {
		return
	}
	if i.delta != nil {
		i.applyDelta(access)
	} else {
		access.Merge(i.key, i.object)
		i.journal.AddObject(i.key, i.object)
	}
	if !i.gap && access.Refused() == nil {
		i.note(access.Now())
	}
}

// RunSimple implements txn.SimpleFunc. Run may follow, so this leaves out what it could not undo: the promise of a
// cascading abort, and an entry in the journal.
func (i *incoming) RunSimple(access *engine.SimpleAccess) bool {
	if i.delta != nil || i.by.piggyback != nil || i.bases != nil || i.journal.On() {
		return false
	}
	accepted := i.admits(access.Now()) && access.Merge(i.object, false)
	if accepted {
		i.note(access.Now())
	}
	return accepted
}

func (i *incoming) applyDelta(access *engine.Access) {
	base := access.Raw(i.key)
	i.gap = i.delta.PatchesSibling(base) || !access.Apply(i.key, i.delta, i.encoded)
	if !i.gap {
		i.journal.AddDelta(i.key, base, i.delta, i.encoded)
	}
}

// Keys implements engine.Func.
func (i *incoming) Keys(yield func(object.Key) bool) { yield(i.key) }

// context returns the context of the object after the change.
func (i *incoming) context() causal.Context {
	if i.delta != nil {
		return i.delta.Context()
	}
	return i.object.Context
}

func (i *incoming) status() byte {
	switch {
	case errors.Is(i.Err, engine.ErrDiskFull):
		return replicaFull
	case i.Err != nil:
		return replicaRefuse
	case i.verdict != replicaHas:
		return i.verdict
	case i.gap:
		return replicaGap
	default:
		return replicaHas
	}
}

// replicate decodes a replicate request and adds its changes to the work.
func (w *replicaWork) replicate(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	from := len(w.changes)
	for r.Len() > 0 {
		w.changes = append(w.changes, incoming{})
		in := &w.changes[len(w.changes)-1]
		in.key, in.journal = w.readKey(&r), w.rep.ReplicaJournal
		if err := readChange(&r, in, w.rooms.New()); err != nil {
			w.changes = w.changes[:from]
			return err
		}
	}
	beginVotes(w.rep.requestIDs, len(w.changes)-from, func(i int) *vote { return &w.changes[from+i].vote })
	if len(w.changes) == from {
		return ErrMalformed
	}
	w.requests = append(w.requests, servedRequest{request, from, len(w.changes)})
	return nil
}

// readKey decodes a key whose name outlives the request.
func (w *replicaWork) readKey(r *wire.Reader) object.Key {
	return object.Key{DB: r.Byte(), Name: w.names.Of(r.Bytes())}
}

// readChange decodes the part of a change that follows its key. An object goes into room, which may be nil.
func readChange(r *wire.Reader, in *incoming, room *object.Room) (err error) {
	form := r.Byte()
	if form == formPiggyback {
		in.by.piggyback = readPiggyback(r)
		form = r.Byte()
	}
	if form == formRequestID {
		in.by.reqID, in.by.reply = readRequestID(r), r.Bytes()
		form = r.Byte()
	}
	body := r.Bytes()
	in.Large = len(body) >= largeWrite
	switch {
	case r.Failed():
		return ErrMalformed
	case form == formObject:
		in.object, err = object.DecodeIn(room, body)
	case form == formDelta:
		if len(body) < transport.MaxPooled {
			body = bytes.Clone(body) // the store's backlog retains it
		}
		in.encoded = body
		in.delta, err = object.DecodeDelta(body)
	default:
		err = fmt.Errorf("%w: form %d", ErrMalformed, form)
	}
	return err
}
