package serial

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// lock reserves a slot for a transaction. It exists only in the leader's memory, and may be revoked at any time: the
// transaction then cannot commit.
type lock struct {
	txn   requestID
	token lockToken
}

// serve serves and answers a batch of opRun, or one other request, and then calls done. It does not block.
func (t *term) serve(batch []*pending, done func(error)) {
	switch p := batch[0]; p.op {
	case opRun:
		t.runCommands(batch, done)
	case opLock, opTryLock:
		grant := func() {
			r, err := t.grantLock(p.request)
			p.respond(r)
			done(err)
		}
		if len(p.keys)*smallObject <= largeEntry && t.isReplica(p.id.store) && t.owns(p.keys) {
			grant()
		} else {
			t.s.resume(grant)
		}
	case opUnlock:
		t.release(p.token)
		p.respond(response{})
		done(nil)
	case opForget: // the next entry makes it durable
		e := *t.entry
		e.decisions = slices.DeleteFunc(slices.Clone(e.decisions), func(d decision) bool { return d.txn == p.id })
		t.entry = &e
		p.respond(response{})
		done(nil)
	default:
		next, outcome := t.transition(p.request)
		answer := func(err error) {
			if err != nil {
				outcome = statusUnknown
			}
			p.respond(response{status: outcome})
			done(err)
		}
		if p.op == opOutcome && mutant.Breaks("outcome-not-confirmed") {
			answer(nil)
		} else {
			t.finish(next, answer)
		}
	}
}

// transition decides a step of two-phase commit, without I/O. It returns the entry to commit, if any, and the outcome
// once that is done. Every step may be repeated.
func (t *term) transition(q *request) (next *entry, outcome status) {
	hasIntent := t.entry.intent != nil && t.entry.intent.txn == q.id
	switch q.op {
	case opPrepare:
		held := t.release(q.token) || mutant.Breaks("intent-without-lock")
		if held && len(q.changes) > 0 {
			next = t.entry.next()
			next.intent = &intent{q.id, q.slots[0], q.changes}
		}
		return next, okIf(held || hasIntent)
	case opCommit:
		return t.commit(q)
	case opOutcome:
		if !mutant.Breaks("outcome-keeps-lock") {
			t.revoke(q.id)
		}
		return nil, okIf(t.entry.decided(q.id))
	case opApply, opAbort:
		t.revoke(q.id)
		if !hasIntent {
			return nil, statusOK
		}
		next = t.entry.next()
		if q.op == opApply {
			next.changes = next.intent.changes
		}
		next.intent = nil
		return next, statusOK
	}
	return t.entry.next(), statusOK // opSettle
}

func (t *term) commit(q *request) (next *entry, outcome status) {
	if t.entry.sessionOf(q.id.store).id == q.id {
		return nil, statusOK
	}
	held := t.release(q.token) || mutant.Breaks("commit-without-lock")
	if !held || len(q.changes) == 0 {
		return nil, okIf(held)
	}
	next = t.entry.next()
	next.changes = q.changes
	next.record(q.id, nil)
	if len(q.slots) > 0 {
		next.decisions = append(slices.Clip(next.decisions), decision{q.id, q.slots})
	}
	return next, statusOK
}

func okIf(ok bool) status {
	if ok {
		return statusOK
	}
	return statusConflict
}

// release releases a lock, and reports whether it was held ever since it was granted.
func (t *term) release(token lockToken) bool {
	held := t.lock != nil && t.lock.token == token
	if held {
		t.lock = nil
	}
	return held
}

// revoke releases a transaction's lock, if it has one.
func (t *term) revoke(txn requestID) {
	if t.lock != nil && t.lock.txn == txn {
		t.lock = nil
	}
}

// grantLock locks the slot and returns the versions of the keys. The ballot is confirmed when the lock is used.
func (t *term) grantLock(q *request) (response, error) {
	if t.blocks(q.id) {
		return response{status: statusConflict}, nil
	}
	if err := t.refresh(q.keys); err != nil {
		return response{status: statusNotDone}, err
	}
	t.grants++
	g := grant{token: lockToken{t.ballot, t.grants}}
	isReplica := t.isReplica(q.id.store)
	for _, key := range q.keys {
		v, err := t.s.versionOf(key, isReplica)
		if errors.Is(err, engine.ErrTooLarge) {
			return response{status: statusTooLarge}, nil
		} else if err != nil {
			return response{status: statusNotDone}, err
		}
		g.versions = append(g.versions, v)
	}
	t.lock = &lock{q.id, g.token}
	return response{payload: appendGrant(nil, g)}, nil
}

func (t *term) isReplica(store causal.Node) bool {
	return slices.Contains(t.view.acceptors(t.slot), t.view.nodes[store])
}

// smallObject is the size up to which a grant has the whole object even for a replica, which saves it a fetch.
const smallObject = 4 << 10

func (s *Service) versionOf(key object.Key, forReplica bool) (version, error) {
	o, err := s.Store.Peek(key)
	switch {
	case o == nil:
		return version{}, err
	case o.Outline == nil && o.Cut == 0 && o.Size() <= smallObject:
		return version{whole: object.Append(nil, o)}, nil
	case forReplica:
		return version{context: o.Context}, nil
	}
	whole, err := s.Store.WholeEncoding(key)
	return version{whole: whole}, err
}
