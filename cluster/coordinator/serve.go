package coordinator

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// ServeBatch serves requests of another coordinator, in the order they arrived: a digest sees every change that came
// before it. It does not wait; requests are answered when their work is done.
func (c *Coordinator) ServeBatch(from string, batch []*transport.Request) {
	work := c.newWork(from)
	settings := c.Settings()
	timeout, hedge := settings.Timeout, settings.HedgeDelay
	c.Hold()
	for _, request := range batch {
		if request.Delay > timeout {
			request.Respond(StatusRefused)
			continue
		}
		if request.Delay > hedge {
			c.noteBehind(behindFor * hedge) // it stood still
		}
		if c.otherRing(request) {
			c.refuse(request)
			continue
		}
		var err error
		switch request.Kind {
		case KindReplicate:
			if len(request.Payload) < largeWrite {
				err = work.replicate(request)
				break
			}
			work.submit() // others do not wait for what takes long
			work = c.newWork(from)
			err = work.replicate(request)
			work.submit()
			work = c.newWork(from)
		case KindDigest:
			if c.Lacks() {
				request.Respond(StatusRefused)
				continue
			}
			err = work.digest(request)
			if err == nil && (c.unsure.overdue() || c.refusals.some.Load()) {
				work.refuseDoubtful()
			}
		case KindNear:
			err = work.near(request)
		case KindFetch:
			if c.Lacks() {
				request.Respond(StatusRefused)
				continue
			}
			err = c.serveFetch(request)
		case KindRun:
			err = c.serveRun(request, request.Payload, time.Time{}, false)
		case KindRunSoon, KindRunMarked:
			err = c.serveRunSoon(request)
		case KindClaim, KindReserve:
			err = c.serveClaim(request)
		case KindOvertaken:
			err = c.serveOvertaken(request)
		case KindTurn:
			err = c.serveTurn(request)
		case KindProbe:
			request.Respond(StatusOK)
		case KindHint:
			err = c.serveHint(request)
		case KindPage:
			err = c.servePage(request)
		case KindHintDigest:
			err = c.serveHintDigest(request)
		default:
			err = fmt.Errorf("%w: kind %d", ErrMalformed, request.Kind)
		}
		if err != nil {
			c.Logger.Warn("a peer's request was refused", "peer", from, "kind", request.Kind, "error", err)
			request.Respond(StatusRefused)
		}
	}
	work.submit()
	c.Release()
}

func (c *Coordinator) newWork(peer string) *served {
	work := c.works.Get().(*served)
	work.merging = c.mergingOf(peer)
	return work
}

func (c *Coordinator) mergingOf(peer string) *atomic.Int64 {
	if n, ok := c.merging.Load(peer); ok {
		return n.(*atomic.Int64)
	}
	n, _ := c.merging.LoadOrStore(peer, new(atomic.Int64))
	return n.(*atomic.Int64)
}

// served is the work of one ServeBatch: changes, and digests to compare. It is used again when all is answered.
type served struct {
	c        *Coordinator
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

// submit starts the work. Without changes, among those before it or from the same peer and not yet in the store, digests
// are compared at once.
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
	callIfFinished(w.c.Store.Do(w.tasks, w.finish), w.finish)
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
					w.c.refused(in.Err, in.key, in.context())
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
		w.c.show(r.request, status, w.reply, w.shown(r))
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
	w.c.works.Put(w)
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
		in.begin(w.c.once)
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

// serveRun coordinates commands that another node received. They are not sent on: of two nodes that disagree about
// the coordinator, the one asked runs the command, provided that it holds a replica, or is asked to stand in.
func (c *Coordinator) serveRun(request *transport.Request, payload []byte, before time.Time, late bool) error {
	r := wire.NewReader(payload)
	var commands, mine []*Command
	table := c.Ring()
	for r.Len() > 0 {
		var mark dedup.Mark
		if request.Kind == KindRunMarked {
			mark = readOptionalMark(&r)
		}
		command := readCommand(&r)
		command.Mark, command.Before = mark, before
		if r.Failed() {
			return ErrMalformed
		}
		commands = append(commands, command)
		if !c.Lacks() && (command.Mode&StandIn != 0 || slices.Contains(table.Primaries(command.Slot), c.Self)) {
			mine = append(mine, command)
		} else {
			command.Err = ErrNotReplica
		}
	}
	if len(commands) == 0 {
		return ErrMalformed
	}
	if late && !slices.ContainsFunc(commands, (*Command).again) {
		request.Respond(StatusLate)
		return nil
	}
	respond := func() {
		var out []byte
		for _, command := range commands {
			out = appendOutcome(out, command, c.kept.add)
		}
		request.Respond(StatusOK, out)
	}
	callIfFinished(c.Execute(mine, respond), respond)
	return nil
}

// serveRunSoon is serveRun, but for commands that were sent too long ago.
func (c *Coordinator) serveRunSoon(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	within := r.Uvarint()
	if r.Failed() {
		return ErrMalformed
	}
	if within == 0 {
		return c.serveRun(request, r.Rest(), time.Time{}, false)
	}
	left := time.Duration(within)*time.Microsecond - request.Age()
	return c.serveRun(request, r.Rest(), time.Now().Add(left), left < 0)
}

// RunParts encodes commands as the payload of a request, in parts, and names its kind. within is how soon they are to be begun; 0 for at
// any time. marks says that the node understands marked commands.
func RunParts(commands []*Command, within time.Duration, marks bool) (kind uint8, payload [][]byte) {
	var m message
	kind = KindRun
	marks = marks && slices.ContainsFunc(commands, func(c *Command) bool { return c.Mark.Marked() })
	if within > 0 || marks {
		kind, m.b = KindRunSoon, binary.AppendUvarint(nil, uint64(within.Microseconds()))
	}
	if marks {
		kind = KindRunMarked
	}
	for _, command := range commands {
		switch {
		case marks && command.Mark.Marked():
			m.b = appendMark(append(m.b, 1), command.Mark)
		case marks:
			m.b = append(m.b, 0)
		}
		m.command(command)
	}
	return kind, m.parts(nil)
}

// DecodeOutcomes reads the reply to a request to run commands into its commands. What is left of their replies is fetched from the peer.
func DecodeOutcomes(payload []byte, commands []*Command, peers Caller, peer string) error {
	r := wire.NewReader(payload)
	far := func(id uint64) Rest { return newFarRest(peers, peer, id) }
	for _, command := range commands {
		readOutcome(&r, command, far)
	}
	return r.Err(ErrMalformed)
}
