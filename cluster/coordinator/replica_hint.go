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

// keeping is one change that this node is to keep for owners.
type keeping struct {
	engine.Task
	key     object.Key
	owners  []engine.Owner
	object  *object.Object
	primary bool // this node is a primary of the slot itself: what it gets is its own
	full    bool
	vote
}

// Run keeps the change.
func (k *keeping) Run(access *engine.Access) {
	admitted := k.admits()
	if !admitted && !mutant.KeepsOvertakenHints {
		return
	}
	if k.primary {
		access.Merge(k.key, k.object)
	} else {
		k.full = !access.KeepHint(k.key, k.owners, k.object)
	}
	if !k.full {
		k.note(access)
	}
}

// Keys is the key of the change.
func (k *keeping) Keys(yield func(object.Key) bool) { yield(k.key) }

func (k *keeping) status() byte {
	switch {
	case errors.Is(k.Err, engine.ErrNoRoom):
		return replicaFull
	case k.Err != nil:
		return replicaRefuse
	case k.no != replicaHas:
		return k.no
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
		k.Slot, k.Body = k.key.Slot(), k
		k.primary = slices.Contains(table.Primaries(k.Slot), rep.Self)
		k.begin(rep.once)
		tasks[i] = &k.Task
	}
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
			if reply[i] == replicaFull {
				rep.stats.HintsDropped.Add(1)
			}
		}
		rep.respond(request, StatusOK, reply)
	}
	callIfFinished(rep.Store.Do(tasks, respond), respond)
	return nil
}

// A hint request is a list of changes: key, owners, and the whole object. Of a marked command 0 comes before the number
// of owners, with the mark and the reply. hintRiders and the riders come before both.
func (m *message) hint(key object.Key, owners []ring.NodeID, encoding []byte, by effect) {
	m.b = wire.AppendKey(m.b, key)
	if by.riders != nil {
		m.b = appendRiders(append(m.b, hintRiders), by.riders)
	}
	if by.mark.Marked() {
		m.b = wire.AppendBytes(appendMark(append(m.b, 0), by.mark), by.reply)
	}
	m.b = append(m.b, byte(len(owners)))
	for _, id := range owners {
		m.b = wire.AppendBytes(m.b, []byte(id))
	}
	m.bytes(encoding)
}

// hintRiders is more than a hint has owners.
const hintRiders = 255

func decodeHints(b []byte) (all []*keeping, err error) {
	r := wire.NewReader(b)
	for r.Len() > 0 {
		k, err := readKeeping(&r)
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

// readKeeping reads one change to be kept.
func readKeeping(r *wire.Reader) (*keeping, error) {
	k := &keeping{key: r.Key()}
	n := int(r.Byte())
	if n == hintRiders {
		k.by.riders = readRiders(r)
		n = int(r.Byte())
	}
	if !r.Failed() && n == 0 {
		k.by.mark, k.by.reply = readMark(r), r.Bytes()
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

// serveHintDigest compares the hints that this node keeps with what the coordinator holds. The reply is that of a
// digest request, with nothing for an object where there is no hint. The work is the applier's, so that hints which
// came before are seen.
func (rep *replica) serveHintDigest(request *transport.Request) error {
	all, err := decodeHintQueries(request.Payload)
	if err != nil {
		return err
	}
	tasks := make([]*engine.Task, len(all))
	for i, q := range all {
		q.Slot, q.Body = q.key.Slot(), q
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
	hint   []byte // the encoding of what this node keeps, when that is something else; empty for nothing
}

// Run notes what this node keeps.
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
