package serial

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// The leader's side of two-phase locking and two-phase commit.

// lock reserves slots. It exists only in the leader's memory. That of a transaction may be revoked at any time, and the
// transaction then cannot commit.
type lock struct {
	txn      requestID // zero for commands that run alone
	token    lockToken
	slots    []object.Slot
	entered  bool // it holds the coordinator's gate
	prepared bool
}

// newLock locks slots, in place of any earlier locks.
func (t *term) newLock(txn requestID, slots []object.Slot) *lock {
	t.grants++
	held := &lock{txn: txn, token: lockToken{t.ballot, t.grants}, slots: slots}
	for _, slot := range slots {
		t.release(t.locks[slot])
	}
	for _, slot := range slots {
		t.locks[slot] = held
	}
	return held
}

// lockOf returns the lock that a request's token stands for, if it was held ever since it was granted.
func (t *term) lockOf(q *request) *lock {
	if held := t.locks[q.slots[0]]; held != nil && held.token == q.token {
		return held
	}
	return nil
}

func (t *term) holdsLock(txn requestID) bool {
	for _, held := range t.locks {
		if held.txn == txn {
			return true
		}
	}
	return false
}

// release releases a lock that is held, or nil.
func (t *term) release(held *lock) {
	if held == nil {
		return
	}
	for _, slot := range held.slots {
		delete(t.locks, slot)
	}
	if held.entered {
		t.s.leaveGate(held.slots)
	}
}

// revoke releases a transaction's locks on some slots.
func (t *term) revoke(txn requestID, slots []object.Slot) {
	for _, slot := range slots {
		if held := t.locks[slot]; held != nil && held.txn == txn {
			t.release(held)
		}
	}
}

// supersede cancels the earlier attempts of a request for a lock, whose grants its origin will not learn of. The
// transaction would otherwise wait for its own lock, or hold one out of order.
func (t *term) supersede(p *pending) {
	if t.lockOf(p.request) == nil {
		t.revoke(p.txn, p.slots)
	}
	cancel := func(earlier *pending) {
		if earlier.txn == p.txn && earlier.locksSlots() && earlier.slots[0] == p.slots[0] {
			earlier.deadline = time.Time{}
		}
	}
	for earlier := range t.admitting {
		cancel(earlier)
	}
	for _, earlier := range t.queue {
		cancel(earlier)
	}
}

// grantLock locks a request's slots, and answers with the versions of its keys. The ballot is confirmed when the lock
// is used.
func (t *term) grantLock(p *pending) {
	held := t.newLock(p.txn, p.slots)
	held.entered, p.entered = p.entered, false
	if p.relayed {
		t.txn(p.txn).relayed = true
	}
	g := grant{token: held.token, node: t.dotNode(), versions: make([]version, len(p.keys))}
	isReplica := slices.Contains(t.Replicas, t.view.nodes[p.txn.store])
	answer := func() {
		var err error
		for i := 0; i < len(p.keys) && err == nil && !p.local; i++ {
			g.versions[i], err = t.s.versionOf(p.keys[i], isReplica, p.relayed)
		}
		switch {
		case errors.Is(err, engine.ErrTooLarge):
			t.fail(statusTooLarge, p)
		case err != nil:
			t.fail(statusNotDone, p)
		case t.lacksSpace():
			t.answer(p, response{status: statusLacksSpace, payload: appendGrant(nil, g)})
		default:
			t.answer(p, response{payload: appendGrant(nil, g)})
		}
	}
	if isReplica && len(p.keys)*smallObject <= largeEntry {
		answer()
	} else if started := t.s.start(answer); !started {
		t.fail(statusNotDone, p)
	}
}

// smallObject is the size up to which a grant has the whole object even for a replica, which saves it a fetch.
const smallObject = 4 << 10

// versionOf returns a key for an origin. One whose request was relayed may be unable to ask for pages.
func (s *Service) versionOf(key object.Key, forReplica, relayed bool) (version, error) {
	o, err := s.Store.Peek(key)
	switch {
	case o == nil:
		return version{}, err
	case !o.HasTree() && o.Size() <= smallObject:
		return version{content: object.Append(nil, o)}, nil
	case forReplica:
		return version{context: o.Context}, nil
	case o.HasTree() && o.Size() > pagedObject && !relayed && s.Peers.AllSpeak(transport.VersionPages):
		root, err := s.exportPages(pagesRequest{key: key})
		return version{o.Context, root}, err
	}
	whole, err := s.Store.WholeEncoding(key)
	return version{content: whole}, err
}

// transition adds a step of two-phase commit to the batch, and returns its outcome. Every step may be repeated.
func (b *batch) transition(p *pending) status {
	newest := newestOf(p.changes)
	if err := b.s.Store.ObserveTime(newest); err != nil {
		return statusNotDone // the acceptors would refuse the whole batch
	}
	b.newest = max(b.newest, newest)
	if held := b.lockOf(p.request); held != nil {
		b.requireBases(p, held)
	}
	switch p.op {
	case opPrepare:
		return b.addIntent(p)
	case opCommit:
		return b.commit(p)
	case opOutcome:
		if !mutant.Breaks("outcome-keeps-lock") {
			b.revoke(p.txn, p.slots)
		}
		return okIf(b.state.decided(p.txn))
	case opApply, opAbort:
		b.resolveIntents(p)
	case opSettle:
		b.needsEntry = true
	}
	return statusOK
}

// requireBases revokes a lock if the origin has built a delta on writes that only its own store has, and fetches those
// for the next attempt.
func (t *term) requireBases(p *pending, held *lock) {
	for _, change := range p.changes {
		if base, _, _ := contextsOf(change); !t.s.Store.Covers(change.Key, base) {
			t.revoke(held.txn, held.slots)
			t.s.Coordinator.Fetch(coordinator.Fetch{From: t.view.nodes[p.txn.store], Key: change.Key}, func(error) {})
		}
	}
}

// addIntent turns a lock into an intent. If the lock includes the home slot, it is kept for the commit. A lock
// that holds the gate is kept too, so that other writers do not change what the transaction has read.
func (b *batch) addIntent(p *pending) status {
	held := b.lockOf(p.request)
	if held == nil && mutant.Breaks("intent-without-lock") {
		held = &lock{}
	}
	if held == nil || held.prepared {
		return okIf(held != nil)
	}
	held.prepared = true
	if len(p.changes) > 0 {
		b.state.intents, b.needsEntry = append(b.state.intents, intent{p.txn, p.home, p.changes}), true
	}
	if held.entered && !mutant.Breaks("intent-blocks-after-vote") {
		addAll(&b.unresolved, slotsOf(p.changes)) // the lock may be revoked during the vote, and then leaves the gate
	}
	if !slices.Contains(held.slots, p.home) && (!held.entered || len(p.changes) == 0) {
		b.handOver(held)
	}
	return statusOK
}

// handOver releases a lock, but keeps other writers out of its slots until the batch has ended.
func (b *batch) handOver(held *lock) {
	if held != nil && held.entered {
		b.entered, held.entered = append(b.entered, held.slots...), false
	}
	b.release(held)
}

func (b *batch) commit(p *pending) status {
	held := b.lockOf(p.request)
	switch {
	case b.isStale(p.id):
		return statusUnknown
	case b.state.hasResult(p.id):
		home := &coordinator.Command{Slot: p.home}
		if b.state.recall(p.id, []*coordinator.Command{home}); home.Err != nil {
			return statusUnderReplicated // its change was abandoned
		}
		p.recalled = true
		return statusOK
	case held == nil && !mutant.Breaks("commit-without-lock"):
		return statusConflict
	}
	b.handOver(held)
	if len(p.changes) > 0 {
		p.wrote = p.changes
		b.addChanges(p.changes, false)
		b.state.record(p.request, []*coordinator.Command{{Slot: p.home}})
	}
	if len(p.others) > 0 {
		b.state.decisions = append(b.state.decisions, decision{p.txn, p.home, p.others})
	}
	return statusOK
}

// resolveIntents commits or drops all of a transaction's intents in the group.
func (b *batch) resolveIntents(p *pending) {
	b.revoke(p.txn, p.slots)
	p.recalled = true
	b.state.intents = slices.DeleteFunc(b.state.intents, func(i intent) bool {
		if i.txn == p.txn && p.op == opApply {
			p.wrote, p.recalled = append(p.wrote, i.writes()...), false
		}
		b.needsEntry = b.needsEntry || i.txn == p.txn
		return i.txn == p.txn
	})
	b.addChanges(p.wrote, p.recovers)
}

func okIf(ok bool) status {
	if ok {
		return statusOK
	}
	return statusConflict
}

// updateBlocked makes the intents of the committed entry block their slots, and all use of their ordinary keys.
func (t *term) updateBlocked() {
	t.blocked, t.unresolved, t.madeSerial = t.stuck, t.stuck, object.SlotSet{}
	if len(t.state.intents)+len(t.txns) == 0 {
		return
	}
	open := map[requestID][]object.Key{}
	for _, i := range t.state.intents {
		for j := 0; j < len(i.changes) && !mutant.Breaks("intent-does-not-block"); j++ {
			change := i.changes[j]
			t.blocked.Add(change.Slot)
			if !t.s.isOrdinary(change.Key) {
				continue
			}
			t.unresolved.Add(change.Slot)
			if t.view.matches(change.Key) {
				t.madeSerial.Add(change.Slot)
			}
			if !isReadIntent(change) {
				open[i.txn] = append(open[i.txn], change.Key)
			}
		}
	}
	for id, keys := range open {
		if txn := t.txn(id); txn.blocked < len(keys) { // a part that was added has an intent of its own
			txn.unblock = append(txn.unblock, t.s.Coordinator.Block(t.s.side(), keys[txn.blocked:]))
			txn.blocked = len(keys)
		}
	}
	for id, txn := range t.txns {
		if txn.unblock != nil && open[id] == nil {
			txn.unblockReads()
			delete(t.txns, id)
		}
	}
}
