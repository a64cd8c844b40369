package coordinator

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// digestQuery is one key that a coordinator compares.
type digestQuery struct {
	engine.Task
	key     object.Key
	theirs  causal.Digest
	own     []byte // the encoded local object, if it differs
	seen    bool   // own is a context: the object is large
	overdue bool   // see digestOverdue

	confirms bool // the peer only asks whether its copy is current
	denied   bool // it is not
	copies   bool // it has none: see digestCopy
	unlocks  uint32
}

// denial is the object in the reply to a query that is denied.
var denial = object.Append(nil, &object.Object{})

// Keys implements engine.Func.
func (d *digestQuery) Keys(yield func(object.Key) bool) { yield(d.key) }

// Run compares the local object with the coordinator's digest.
func (d *digestQuery) Run(access *engine.Access) {
	d.own, d.seen = nil, false
	o := access.Raw(d.key)
	switch {
	case o == nil && d.theirs == 0, o != nil && o.Context.Digest() == d.theirs:
	case o == nil:
		d.note(&object.Object{})
	default:
		d.note(o)
	}
}

func (d *digestQuery) note(o *object.Object) {
	switch {
	case d.confirms:
		d.denied = true
	case o.HasTree() || o.Size() > largeCopy || (o.Size() > largeObject && !d.copies):
		d.own, d.seen = causal.AppendContext(nil, o.Context), true
	default:
		d.own = object.Append(nil, o)
	}
}

func (d *digestQuery) appendReply(b []byte) []byte {
	if d.overdue {
		b = append(b, digestOverdue)
	}
	switch {
	case d.denied:
		return wire.AppendBytes(append(b, digestDiffer), denial)
	case d.own == nil:
		return append(b, digestSame)
	case d.seen:
		return wire.AppendBytes(append(b, digestSeen), d.own)
	case d.copies:
		b = binary.AppendUvarint(append(b, digestCopy), uint64(4+len(d.own)))
		return append(binary.BigEndian.AppendUint32(b, d.unlocks), d.own...)
	default:
		return wire.AppendBytes(append(b, digestDiffer), d.own)
	}
}

func (w *replicaWork) serveDigest(request *transport.Request) error {
	err := w.digest(request)
	if err == nil {
		w.refuseInDoubt()
	}
	return err
}

// digest decodes a digest request and adds its keys to the work.
func (w *replicaWork) digest(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	from := len(w.queries)
	for r.Len() > 0 {
		w.queries = append(w.queries, digestQuery{})
		q := &w.queries[len(w.queries)-1]
		q.key, q.theirs = w.readKey(&r), causal.Digest(r.Uint64())
	}
	if r.Failed() || len(w.queries) == from {
		w.queries = w.queries[:from]
		return ErrMalformed
	}
	w.requests = append(w.requests, servedRequest{request, from, len(w.queries)})
	return nil
}

// compare answers digests from a view, and recycles the work.
func (w *replicaWork) compare() {
	if len(w.queries) == 0 {
		w.recycle()
		return
	}
	w.view = w.rep.Store.OpenView()
	for i := range w.queries {
		w.view.Prefetch(w.queries[i].key)
	}
	if finished := w.view.LookUpOrWait(w.lookedUp); finished {
		w.answerDigests()
	}
}

func (w *replicaWork) answerDigests() {
	view := w.view
	w.view = nil
	defer w.recycle()
	defer view.Close()
	for _, r := range w.requests {
		w.reply = w.reply[:0]
		status := StatusOK
		for j := r.from; j < r.to; j++ {
			if q := &w.queries[j]; view.Digest(j) != q.theirs {
				o, err := view.Object(j)
				if err != nil {
					status = StatusRefused // the local copy cannot be read
				} else {
					q.note(o)
				}
			}
			w.appendAnswer(r.request, &w.queries[j])
		}
		w.respond(&r, status)
	}
}

// wholesAtOnce limits concurrent reads of whole objects for peers. Each may take as much memory as the largest message.
const wholesAtOnce = 2

// serveFetch responds with the changes of the requested keys that the requester has not seen. Reading them may be slow,
// so it happens on another goroutine.
func (rep *replica) serveFetch(request *transport.Request) error {
	type item struct {
		key  object.Key
		seen causal.Context
	}
	r := wire.NewReader(request.Payload)
	var items []item
	for r.Len() > 0 {
		i := item{key: r.Key()}
		var err error
		i.seen, err = decodeContext(r.Bytes())
		if err != nil || r.Failed() {
			return ErrMalformed
		}
		if rep.inDoubt.blocked(i.key) || rep.missesRefused(i.key) {
			request.Respond(StatusRefused)
			return nil
		}
		items = append(items, i)
	}
	if len(items) == 0 {
		return ErrMalformed
	}
	rep.running.start(func() {
		var reply []byte
		var all []exposed
		for _, i := range items {
			var err error
			reply, err = rep.appendFetched(reply, peerKey{ring.NodeID(request.From), i.key}, i.seen)
			if err != nil {
				rep.Logger.Warn("an object cannot be read for a coordinator", "error", err)
				request.Respond(StatusRefused)
				return
			}
			if rep.unshared.Has(i.key) {
				all = append(all, exposed{key: i.key})
			}
		}
		rep.respondWhenShared(request, StatusOK, reply, all)
	})
	return nil
}

// appendFetched appends the response for one key. An empty context always gets a whole object.
func (rep *replica) appendFetched(b []byte, at peerKey, seen causal.Context) ([]byte, error) {
	own, err := rep.Store.Peek(at.key)
	if err != nil {
		return nil, err
	}
	if own == nil || seen.CoversAll(own.Context) {
		if len(seen) == 0 {
			return wire.AppendBytes(append(b, digestDiffer), object.Append(nil, &object.Object{})), nil
		}
		return append(b, digestSame), nil
	}
	if len(seen) > 0 {
		if deltas, ok := rep.deltasSince(at, seen); ok {
			size := 0
			for _, d := range deltas {
				size += len(d)
			}
			rep.stats.CaughtUp.Add(uint64(len(deltas)))
			return wire.AppendBytes(append(b, digestDeltas), appendDeltas(nil, deltas, size >= deltasBytes)), nil
		}
	}
	rep.wholes <- struct{}{}
	defer func() { <-rep.wholes }()
	encoding, err := rep.Store.WholeEncoding(at.key)
	if errors.Is(err, engine.ErrTooLarge) {
		return append(b, digestLarge), nil
	}
	if err != nil {
		return nil, err
	}
	if own.HasTree() {
		rep.stats.Refills.Add(1)
	}
	return wire.AppendBytes(append(b, digestDiffer), encoding), nil
}

// refuseInDoubt refuses the latest digest request if one of its keys is in doubt, or misses a write that the store
// refused.
func (w *replicaWork) refuseInDoubt() {
	rep := w.rep
	if !rep.inDoubt.overdue() && !rep.refusals.some.Load() {
		return
	}
	unfit := func(q *digestQuery) bool { return rep.inDoubt.blocked(q.key) || rep.bothMissRefused(q.key, q.theirs) }
	request := w.requests[len(w.requests)-1].request
	if keys := w.withdrawIf(unfit); keys != nil {
		request.Respond(StatusRefused)
	}
}

// withdrawIf removes the latest digest request from the work if unfit is true for some of its keys, and returns those.
func (w *replicaWork) withdrawIf(unfit func(*digestQuery) bool) (keys []object.Key) {
	last := len(w.requests) - 1
	r := w.requests[last]
	for i := r.from; i < r.to; i++ {
		if q := &w.queries[i]; unfit(q) {
			keys = append(keys, q.key)
		}
	}
	if keys != nil {
		w.queries, w.requests = w.queries[:r.from], w.requests[:last]
	}
	return keys
}

// UsageRecorder is a Runner that counts the uses of keys.
type UsageRecorder interface {
	// Read records a follower read of a key that this node coordinates.
	Read(key object.Key, absent bool)
}

// serveConfirmation decodes a request to confirm follower reads or validated reads.
func (w *replicaWork) serveConfirmation(request *transport.Request) error {
	if w.rep.Incomplete() {
		request.Respond(StatusRefused)
		return nil
	}
	from := len(w.queries)
	err := w.digest(request)
	for i := from; i < len(w.queries); i++ {
		q, slot := &w.queries[i], w.queries[i].key.Slot()
		pending, primaries := !w.rep.isSettled(slot, q.key), w.rep.Ring().Primaries(slot)
		q.copies = request.Kind == KindValidate && slices.Index(primaries, w.rep.Self) == 0 &&
			!slices.Contains(primaries, ring.NodeID(request.From))
		if q.copies {
			q.overdue, q.unlocks = pending, w.rep.unlocks[slot].Load()
			q.theirs -= causal.Digest(q.unlocks)
		} else {
			q.confirms, q.denied = true, pending
		}
	}
	return err
}

// appendAnswer adds a key to the reply. A confirmed follower read counts as a use of it.
func (w *replicaWork) appendAnswer(request *transport.Request, q *digestQuery) {
	w.reply = q.appendReply(w.reply)
	if request.Kind != KindFollowerDigest || q.denied {
		return
	}
	if users, ok := w.rep.Runner.(UsageRecorder); ok {
		users.Read(q.key, q.theirs == 0)
	}
}

// exposed returns the objects with unshared changes in a digest reply.
func (w *replicaWork) exposed(r *servedRequest) (all []exposed) {
	for j := r.from; j < r.to && !r.isReplicate(); j++ {
		if q := &w.queries[j]; q.own != nil && !q.seen && w.rep.unshared.Has(q.key) {
			all = append(all, exposed{q.key, object.ContextOf(q.own)})
		}
	}
	return all
}
