package coordinator

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// validationRound is the KindValidate requests that a validated read sends together, one for each peer.
type validationRound struct {
	read     *validatedRead
	requests []*validation

	mu    sync.Mutex // once they are sent, guards the fields below, the requests and the read's keys
	left  int
	err   error // ErrConflict or ErrUnconfirmed
	timer *time.Timer
}

type validation struct {
	round    *validationRound
	peer     ring.NodeID
	message  message
	keys     []*validatedKey
	answered bool
}

// add asks a peer about a key's version.
func (r *validationRound) add(peer ring.NodeID, k *validatedKey) {
	at := slices.IndexFunc(r.requests, func(q *validation) bool { return q.peer == peer })
	if at < 0 {
		at, r.requests = len(r.requests), append(r.requests, &validation{round: r, peer: peer})
	}
	q, digest := r.requests[at], k.version
	if q.copies(k) {
		digest += causal.Digest(k.unlocks)
	}
	q.message.b, q.keys = appendDigestItem(q.message.b, k.Key, digest), append(q.keys, k)
}

func (q *validation) copies(k *validatedKey) bool { return k.copied && q.peer == k.witnesses[0] }

func (r *validationRound) send() {
	c := r.read.c
	settings := c.Settings()
	patience := settings.HedgeDelay
	for _, q := range r.requests {
		patience = max(patience, settings.HedgeAfter(c.Peers.Late(string(q.peer))))
	}
	r.mu.Lock()
	r.left, r.timer = len(r.requests), time.AfterFunc(patience, func() {
		for _, q := range r.requests {
			c.Peers.Suspect(string(q.peer), patience)
			q.received(nil, ErrUnconfirmed)
		}
	})
	r.mu.Unlock()
	for _, q := range r.requests {
		c.outbox.post(q.peer, KindValidate, r.read.table.Version(), &q.message, len(q.keys), q)
	}
}

func (*validation) addSlots(map[object.Slot]struct{})        {}
func (*validation) mustFollow(map[object.Slot]struct{}) bool { return false }

// received counts the response or the timeout, whichever is first. It reads a late response too, because that of
// another read may follow it.
func (q *validation) received(response *wire.Reader, err error) {
	r := q.round
	r.mu.Lock()
	for i := 0; i < len(q.keys) && err == nil; i++ {
		r.note(q.keys[i].readAnswer(response, q.copies(q.keys[i])))
	}
	if !q.answered {
		r.left--
		if err != nil {
			r.note(ErrUnconfirmed)
		}
	}
	last, outcome := !q.answered && r.left == 0, r.err
	q.answered = true
	r.mu.Unlock()
	if !last {
		return
	}
	r.timer.Stop()
	if err != nil {
		go r.read.roundEnded(outcome) // a request may fail within ReadValidated
	} else {
		r.read.roundEnded(outcome)
	}
}

func (r *validationRound) note(err error) {
	if err != nil && !errors.Is(r.err, ErrUnconfirmed) {
		r.err = err
	}
}

// readAnswer reads one item of a response, and returns nil if it confirms the key.
func (k *validatedKey) readAnswer(response *wire.Reader, copies bool) error {
	how, pending := readDigestHeader(response)
	switch {
	case how == digestSame && pending:
		return ErrConflict
	case how == digestSame:
		return nil
	}
	r := wire.NewReader(response.Bytes())
	if !copies {
		return ErrConflict
	}
	if k.unlocks = r.Uint32(); how != digestCopy || r.Failed() {
		return ErrUnconfirmed
	}
	o, err := object.Decode(bytes.Clone(r.Rest()))
	switch {
	case err != nil:
		return ErrUnconfirmed
	case len(o.Context) == 0:
		k.object, k.version = nil, 0
	default:
		k.object, k.version = o, o.Context.Digest()
	}
	return ErrConflict
}
