package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A near read runs on the replica that the client has asked, in place of the slot's coordinator. It takes one round
// trip between nodes, and not two:
//
//  1. The replica sends the coordinator the digest of what it holds (KindNear).
//  2. The coordinator says whether it holds the same. It refuses where it would not run a read at once itself.
//  3. Where both hold the same, the reply is the one that the coordinator would have given after asking this replica.
//
// In any other case nothing is merged or repaired. All near reads of the batch end with ErrFar, and go to their
// coordinators in their order.

// ErrFar says that a near read did not run, and is to be sent to its coordinator.
var ErrFar = errors.New("the coordinator has not confirmed a read")

// confirms counts the answers to a question for near reads, and reports whether the step ends with them. mu is held.
func (q *question) confirms(err error) (last bool) {
	b := q.b
	for i := range q.items {
		item := &q.items[i]
		if o := item.op; o.asks() && !o.read.answered {
			o.read.answered = true
			b.far = b.far || err != nil || item.answer != nil || item.seen != nil
			last = b.decided() || last
		}
	}
	b.asking = !last
	return last
}

// askNear asks the coordinator of a near read, and reports whether there is an answer to wait for. mu is held.
func (o *op) askNear(questions []*question) ([]*question, bool) {
	b := o.b
	if o.StandsFor != nil || b.view == nil || !b.knows(o) || !b.peer(o.primaries[0]).up {
		o.read.answered, b.far = true, true
		return questions, false
	}
	peer, version := o.primaries[0], o.table.Version()
	i := slices.IndexFunc(questions, func(q *question) bool { return q.near && q.peer == peer })
	if i < 0 {
		q := b.questions.next()
		q.b, q.peer, q.ring, q.near = b, peer, version, true
		i, questions = len(questions), append(questions, q)
	}
	q, key := questions[i], o.command.Key(o.command.FirstKey)
	q.payload = appendDigestItem(q.payload, key, b.digest(o, 0, key))
	q.items = append(q.items, questionItem{op: o, key: key})
	return questions, true
}

// giveUpNear ends the wait for coordinators that are late, and reports whether the step ends with that. mu is held.
func (b *batch) giveUpNear() (last bool) {
	for i := range b.ops {
		if o := &b.ops[i]; o.command.Near && o.asks() && !o.read.answered {
			o.read.answered, b.far = true, true
			last = b.decided() || last
		}
	}
	return last
}

// endsSoon reports whether two clocks can disagree about the deadline of a near read's key. That of its coordinator
// then decides.
func (o *op) endsSoon(access *engine.Access) bool {
	held := access.Raw(o.command.Key(o.command.FirstKey))
	if held == nil {
		return false
	}
	deadline := held.Deadline()
	return deadline != object.NoDeadline &&
		max(deadline-access.Now(), access.Now()-deadline) <= o.b.c.Store.MaxDrift().Milliseconds()
}

// sendFar ends all near reads of the batch with ErrFar.
func (b *batch) sendFar() {
	for i := range b.ops {
		if o := &b.ops[i]; o.command.Near && !o.finished() {
			o.fail(ErrFar)
		}
	}
}
