package coordinator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// incomingHint is a task that stores one hint.
type incomingHint struct {
	engine.Task
	key     object.Key
	owners  []engine.Owner
	object  *object.Object
	primary bool // this node is itself a primary of the slot, and merges the change as data
	full    bool
	vote
}

// Run stores the change.
func (k *incomingHint) Run(access *engine.Access) {
	admitted := k.admits(access.Now())
	if !admitted && !mutant.KeepsFencedHints {
		return
	}
	if k.primary {
		access.Merge(k.key, k.object)
	} else {
		k.full = !access.KeepHint(k.key, k.owners, k.object)
	}
	if !k.full && access.Refused() == nil {
		k.note(access.Now())
	}
}

// Keys implements engine.Func.
func (k *incomingHint) Keys(yield func(object.Key) bool) { yield(k.key) }

func (k *incomingHint) status() byte {
	switch {
	case errors.Is(k.Err, engine.ErrDiskFull):
		return replicaFull
	case k.Err != nil:
		return replicaRefuse
	case k.verdict != replicaHas:
		return k.verdict
	case k.full:
		return replicaFull
	default:
		return replicaHas
	}
}

// serveHint keeps the changes of a request as hints.
func (rep *replica) serveHint(request *transport.Request) error {
	all, err := decodeHints(request.Payload)
	if err != nil {
		return err
	}
	table := rep.Ring()
	tasks := make([]*engine.Task, len(all))
	for i, k := range all {
		k.Slot, k.Func = k.key.Slot(), k
		k.primary = slices.Contains(table.Primaries(k.Slot), rep.Self)
		tasks[i] = &k.Task
	}
	beginVotes(rep.requestIDs, len(all), func(i int) *vote { return &all[i].vote })
	respond := func() {
		reply := make([]byte, len(all))
		for i, k := range all {
			if k.Err != nil {
				k.forget()
			}
			if k.Err != nil && k.primary {
				rep.refused(k.Err, k.key, k.object.Context)
			}
			reply[i] = k.status()
			if reply[i] == replicaHas {
				rep.ReplicaJournal.AddObject(k.key, k.object)
			}
			if reply[i] == replicaFull {
				rep.stats.HintsDropped.Add(1)
			}
		}
		rep.respond(request, StatusOK, reply)
	}
	callIfFinished(rep.Store.Do(tasks, respond), respond)
	return nil
}

// hint appends an item of a hint request: key, owners, and the whole object. If the command has a request id, a 0 byte,
// the id and the reply precede the owner count. hintPiggyback and the piggybacked ids precede both.
func (m *message) hint(key object.Key, owners []ring.NodeID, encoding []byte, by effect) {
	m.b = wire.AppendKey(m.b, key)
	if by.piggyback != nil {
		m.b = appendPiggyback(append(m.b, hintPiggyback), by.piggyback)
	}
	if by.reqID.IsSet() {
		m.b = wire.AppendBytes(appendRequestID(append(m.b, 0), by.reqID), by.reply)
	}
	m.b = append(m.b, byte(len(owners)))
	for _, id := range owners {
		m.b = wire.AppendBytes(m.b, []byte(id))
	}
	m.bytes(encoding)
}

// hintPiggyback is a tag in the position of the owner count, which is never that large.
const hintPiggyback = 255

func decodeHints(b []byte) (all []*incomingHint, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		k, err := readHint(&r)
		if err != nil {
			return nil, err
		}
		all = append(all, k)
	}
	if len(all) == 0 {
		return nil, ErrMalformed
	}
	return all, nil
}

// readHint decodes one item of a hint request.
func readHint(r *wire.Reader) (*incomingHint, error) {
	k := &incomingHint{key: r.Key()}
	n := int(r.Byte())
	if n == hintPiggyback {
		k.by.piggyback = readPiggyback(r)
		n = int(r.Byte())
	}
	if !r.Failed() && n == 0 {
		k.by.reqID, k.by.reply = readRequestID(r), r.Bytes()
		n = int(r.Byte())
	}
	if r.Failed() || n == 0 {
		return nil, ErrMalformed
	}
	for range n {
		id, err := ring.ParseNodeID(r.Text())
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		k.owners = append(k.owners, engine.Owner(id))
	}
	encoding := r.Bytes()
	if r.Failed() {
		return nil, ErrMalformed
	}
	var err error
	k.object, err = object.Decode(encoding)
	if err == nil && len(k.object.Context) == 0 {
		err = fmt.Errorf("%w: a hint of nothing", ErrMalformed)
	}
	return k, err
}

// serveHintDigest compares this node's hints with the coordinator's digests. The reply is like a digest reply, with an
// empty object where there is no hint. It runs on the shards, so that it sees hints that arrived earlier.
func (rep *replica) serveHintDigest(request *transport.Request) error {
	all, err := decodeHintQueries(request.Payload)
	if err != nil {
		return err
	}
	tasks := make([]*engine.Task, len(all))
	for i, q := range all {
		q.Slot, q.Func = q.key.Slot(), q
		tasks[i] = &q.Task
	}
	respond := func() {
		var reply []byte
		for _, q := range all {
			if q.same {
				reply = append(reply, digestSame)
			} else {
				reply = wire.AppendBytes(append(reply, digestDiffer), q.hint)
			}
		}
		rep.respond(request, StatusOK, reply)
	}
	callIfFinished(rep.Store.Do(tasks, respond), respond)
	return nil
}

func decodeHintQueries(b []byte) (all []*hintQuery, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		all = append(all, &hintQuery{key: r.Key(), theirs: r.Uint64()})
	}
	if r.Failed() || len(all) == 0 {
		return nil, ErrMalformed
	}
	return all, nil
}

// hintQuery is one key that a coordinator asks a fallback for.
type hintQuery struct {
	engine.Task
	key    object.Key
	theirs uint64
	same   bool
	hint   []byte // the encoded hint, if it differs; empty if there is none
}

// Run compares the hint with the coordinator's digest.
func (q *hintQuery) Run(access *engine.Access) {
	h := access.Hint(q.key)
	switch {
	case h == nil:
	case uint64(h.Object.Context.Digest()) == q.theirs:
		q.same = true
	default:
		q.hint = object.Append(nil, h.Object)
	}
}
