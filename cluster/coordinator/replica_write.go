package coordinator

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

func (rep *replica) newWork(peer string) *served {
	work := rep.works.Get().(*served)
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

// served is the work of one ServeBatch: changes, and digests to compare. It is used again when all is answered.
type served struct {
	rep      *replica
	merging  *atomic.Int64
	finish   func() // w.done, made once
	changes  []incoming
	queries  []digestQuery
	requests []servedRequest
	tasks    []*engine.Task
	reply    []byte
}

// servedRequest is a request with its share of the changes or of the queries.
type servedRequest struct {
	request  *transport.Request
	from, to int
}

func (r *servedRequest) brings() bool { return r.request.Kind == KindReplicate }

// submit starts the work. Without changes, among those before it or from the same peer and not yet in the store,
// digests are compared at once.
func (w *served) submit() {
	if len(w.changes) == 0 && w.merging.Load() == 0 {
		w.compare()
		w.recycle()
		return
	}
	for i := range w.requests {
		r := &w.requests[i]
		for j := r.from; j < r.to; j++ {
			if r.brings() {
				in := &w.changes[j]
				in.Slot, in.Body = in.key.Slot(), in
				w.tasks = append(w.tasks, &in.Task)
			} else {
				q := &w.queries[j]
				q.Slot, q.Body = q.key.Slot(), q
				w.tasks = append(w.tasks, &q.Task)
			}
		}
	}
	w.merging.Add(1)
	callIfFinished(w.rep.Store.Do(w.tasks, w.finish), w.finish)
}

func (w *served) done() {
	w.merging.Add(-1)
	for i := range w.requests {
		r := &w.requests[i]
		w.reply = w.reply[:0]
		status := StatusOK
		for j := r.from; j < r.to; j++ {
			if r.brings() {
				in := &w.changes[j]
				if in.Err != nil {
					w.rep.refused(in.Err, in.key, in.context())
					in.forget()
				}
				w.reply = append(w.reply, in.status())
				continue
			}
			if w.queries[j].Err != nil {
				status = StatusRefused // what is held is not known, or too large for a message
			}
			w.reply = w.queries[j].appendReply(w.reply)
		}
		w.rep.show(r.request, status, w.reply, w.shown(r))
		w.sent()
	}
	w.recycle()
}

// sent ends the use of the reply. A long one belongs to the transport.
func (w *served) sent() {
	if len(w.reply) > transport.Short {
		w.reply = nil
	}
}

// keptServed is how many changes and how many bytes of a reply are kept for reuse.
const keptServed = 1024

func (w *served) recycle() {
	if cap(w.changes)+cap(w.queries) > 2*keptServed || cap(w.reply) > keptParcel {
		return
	}
	clear(w.changes)
	clear(w.queries)
	clear(w.requests)
	clear(w.tasks)
	w.changes, w.queries, w.requests, w.tasks = w.changes[:0], w.queries[:0], w.requests[:0], w.tasks[:0]
	w.merging = nil
	w.rep.works.Put(w)
}

// incoming is one change that another coordinator made, on its way into this store.
type incoming struct {
	engine.Task
	key     object.Key
	object  *object.Object
	delta   *object.Delta
	encoded []byte // delta's
	gap     bool
	vote
}

// Run merges the change.
func (i *incoming) Run(access *engine.Access) {
	admitted := i.admits()
	if !admitted && !mutant.TakesOvertaken {
		return
	}
	if i.delta != nil {
		i.gap = !access.Apply(i.key, i.delta, i.encoded)
	} else {
		access.Merge(i.key, i.object)
	}
	if !i.gap {
		i.note(access)
	}
}

// Keys is the key of the change.
func (i *incoming) Keys(yield func(object.Key) bool) { yield(i.key) }

// context is that of the object that the change leads to.
func (i *incoming) context() causal.Context {
	if i.delta != nil {
		return i.delta.Context()
	}
	return i.object.Context
}

func (i *incoming) status() byte {
	switch {
	case errors.Is(i.Err, engine.ErrNoRoom):
		return replicaFull
	case i.Err != nil:
		return replicaRefuse
	case i.no != replicaHas:
		return i.no
	case i.gap:
		return replicaGap
	default:
		return replicaHas
	}
}

// replicate takes the changes of a request apart.
func (w *served) replicate(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	from := len(w.changes)
	for r.Len() > 0 {
		in := incoming{key: r.Key()}
		if err := readChange(&r, &in); err != nil {
			w.changes = w.changes[:from]
			return err
		}
		in.begin(w.rep.once)
		w.changes = append(w.changes, in)
	}
	if len(w.changes) == from {
		return ErrMalformed
	}
	w.requests = append(w.requests, servedRequest{request, from, len(w.changes)})
	return nil
}

// readChange reads what a change brings.
func readChange(r *wire.Reader, in *incoming) (err error) {
	form := r.Byte()
	if form == formRiders {
		in.by.riders = readRiders(r)
		form = r.Byte()
	}
	if form == formMarked {
		in.by.mark, in.by.reply = readMark(r), r.Bytes()
		form = r.Byte()
	}
	body := r.Bytes()
	in.Large = len(body) >= largeWrite
	switch {
	case r.Failed():
		return ErrMalformed
	case form == formObject:
		in.object, err = object.Decode(body)
	case form == formDelta:
		in.encoded = body
		in.delta, err = object.DecodeDelta(body)
	default:
		err = fmt.Errorf("%w: form %d", ErrMalformed, form)
	}
	return err
}
