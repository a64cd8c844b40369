package serial

import (
	"cmp"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// The origin's side of two-phase locking and two-phase commit.

func (a *attempt) request(o op, p *part) request {
	return request{op: o, slots: p.slots, txn: a.id, token: p.token, quorum: a.quorum, by: a.by}
}

// minLockWindow is the least number of parts that are tried together.
const minLockWindow = 8

// lock locks all parts and reads their keys. It tries all at once, and then waits for the first that is busy. That
// gives up the later ones, so from then on it tries only about twice as many as it has just locked.
func (a *attempt) lock() error {
	if a.added {
		return a.lockAdded()
	}
	for window := len(a.parts); slices.ContainsFunc(a.parts, (*part).unread); a.joinWaiting() {
		first := slices.IndexFunc(a.parts, (*part).unread)
		tried := a.parts[first:min(first+max(window, minLockWindow), len(a.parts))]
		if len(a.parts) > 1 {
			if err := a.lockParts(opTryLock, tried); err != nil {
				return err
			}
		}
		window = 2 * len(tried)
		if busy := slices.IndexFunc(tried, (*part).unread); busy >= 0 {
			if err := a.waitFor(first + busy); err != nil {
				return err
			}
			window = 2 * busy
		}
	}
	return nil
}

// waitFor locks part i. To avoid deadlock, it does so only while the attempt holds no lock in that or a later group.
func (a *attempt) waitFor(i int) error {
	of := &a.view.table.Groups().Of
	notEarlier := func(p *part) bool { return of[p.slots[0]] >= of[a.parts[i].slots[0]] }
	regrouped := i > 0 && a.view != a.s.view.Load() // the groups may have another order now
	if regrouped || (slices.ContainsFunc(a.parts[:i], notEarlier) && !mutant.Breaks("waits-out-of-order")) {
		return errConflict
	}
	a.unlock(a.parts[i+1:])
	return a.lockParts(opLock, a.parts[i:i+1])
}

func (p *part) unread() bool   { return !p.read }
func (p *part) unlocked() bool { return p.token == lockToken{} }

func (a *attempt) lockParts(how op, parts []*part) (err error) {
	var requests []request
	var asked []*part
	for _, p := range parts {
		if !p.read {
			q := a.request(how, p)
			q.keys = p.keys
			requests, asked = append(requests, q), append(asked, p)
		}
	}
	for i, d := range a.s.send(requests...) {
		err = cmp.Or(err, a.readGrant(asked[i], d))
	}
	return err
}

func (a *attempt) readGrant(p *part, d *delivery) error {
	switch {
	case errors.Is(d.err, errRegrouped):
		return errConflict
	case d.err != nil || d.response.status == statusConflict:
		return d.err
	case d.response.status == statusTooLarge:
		return engine.ErrTooLarge
	}
	g, err := decode(d.response.payload, readGrant)
	if err != nil || len(g.versions) != len(p.keys) {
		return coordinator.ErrMalformed
	}
	p.token, p.node, p.overlay, p.paged = g.token, g.node, nil, nil
	a.lacksSpace = a.lacksSpace || d.response.status == statusLacksSpace
	d.group.grantedNode.Store(uint64(g.node))
	leader := d.group.view.nodes[g.token.ballot.store]
	p.atFirstPrimary = leader == d.group.Primaries[0]
	for k, v := range g.versions {
		switch key := p.keys[k]; {
		case len(v.content) == 0:
			if a.s.obtain(coordinator.Fetch{From: d.leader, Key: key, Needed: v.context, Urgent: true}) == nil {
				continue
			}
			paged := &pagedKey{s: a.s, leader: leader, key: key}
			if !a.s.Peers.AllSpeak(transport.VersionPages) || !paged.fetch(0) {
				return errConflict
			}
			p.paged = append(p.paged, paged)
		case len(v.context) == 0:
			p.overlay = append(p.overlay, engine.Proposal{Key: key, Encoding: v.content})
		default:
			paged := &pagedKey{s: a.s, leader: leader, key: key}
			if ok := paged.add(v.content); !ok {
				return coordinator.ErrMalformed
			}
			p.paged = append(p.paged, paged)
		}
	}
	p.read = true
	return nil
}

// unlock releases the locks of some parts. Leaders revoke those that it does not reach.
func (a *attempt) unlock(parts []*part) {
	for _, p := range parts {
		if !p.unlocked() {
			a.s.notify(a.request(opUnlock, p))
		}
		p.token, p.read = lockToken{}, false
	}
}

// validate ends an attempt without changes: it has read one state if it has held all its locks until now.
func (a *attempt) validate() error {
	requests := make([]request, len(a.parts))
	for i := range a.parts {
		requests[i] = a.request(opCommit, a.parts[i])
	}
	return a.s.step(requests...)
}

// decide commits the changes, and returns the decision. The first slot with changes is the home: all others prepare,
// and then it decides. Even those of its own group prepare, because a ring change may separate them during a vote.
func (a *attempt) decide() (d decision, committed bool, err error) {
	slots := slotsOf(a.Changes)
	d = decision{a.id, slots[0], slots[1:]}
	var prepares []request
	needsReadIntents, changesOf := a.needsReadIntents(), map[*part][]engine.Proposal{}
	for _, c := range a.Changes {
		if p := a.partOf[c.Slot]; c.Slot != d.home {
			changesOf[p] = append(changesOf[p], c)
		}
	}
	for _, p := range a.parts {
		q := a.request(opPrepare, p)
		q.home, q.changes = d.home, changesOf[p]
		if needsReadIntents && p != a.partOf[d.home] { // which stays locked until the commit
			reads := p.readIntents(q.changes)
			q.changes, d.slots = append(q.changes, reads...), append(d.slots, slotsOf(reads)...)
		}
		onlyHome := len(p.slots) == 1 && p.slots[0] == d.home
		if !onlyHome && (len(q.changes) > 0 || !mutant.Breaks("reads-not-validated")) {
			prepares = append(prepares, q)
		}
	}
	slices.Sort(d.slots)
	if err = a.s.step(prepares...); err == nil {
		q := a.request(opCommit, a.partOf[d.home])
		q.slots, q.home, q.others = slots[:1], d.home, d.slots
		q.changes = changesIn(a.Changes, func(slot object.Slot) bool { return slot == d.home })
		sent := a.s.send(q)[0]
		err = sent.outcome()
		committed = err == nil || sent.response.status == statusUnderReplicated
	}
	if err != nil && !errors.Is(err, coordinator.ErrNoQuorum) { // in doubt, the leaders ask the home slot
		for i := range a.parts {
			a.s.notify(a.request(opAbort, a.parts[i]))
		}
	}
	return d, committed, err
}

// applyIntents completes a committed transaction, with requests like q. If that fails, its leaders repeat it.
func (s *Service) applyIntents(d decision, q request) error {
	if len(d.slots) == 0 {
		return nil
	}
	q.op, q.txn, q.slots = opApply, d.txn, d.slots
	err := s.stepEach(q)
	if g := s.view.Load().groupOf(d.home); err == nil && q.recovers {
		s.notify(request{op: opForget, slots: g.Slots[:1], txn: d.txn})
	} else if err == nil {
		g.finished.add(d.txn.number)
		s.forget(g)
	}
	return err
}

// step sends requests whose responses have no payload, and returns the first failure.
func (s *Service) step(requests ...request) (err error) {
	for _, d := range s.send(requests...) {
		err = cmp.Or(err, d.outcome())
	}
	return err
}

func (d *delivery) outcome() error {
	if errors.Is(d.err, errRegrouped) || (d.err == nil && d.response.status != statusOK) {
		return errConflict
	}
	return d.err
}

// stepEach sends a request that needs no lock to each group of its slots.
func (s *Service) stepEach(q request) error {
	for {
		v, part := s.view.Load(), q
		var requests []request
		for part.slots = range v.split(q.slots) {
			part.keys = keysIn(q.keys, part.slots)
			requests = append(requests, part)
		}
		if err := s.step(requests...); !errors.Is(err, errConflict) || v == s.view.Load() {
			return err
		}
	}
}

func keysIn(keys []object.Key, slots []object.Slot) []object.Key {
	if len(keys) == 0 {
		return nil
	}
	set := setOf(slots)
	return slices.DeleteFunc(slices.Clone(keys), func(key object.Key) bool { return !set.Has(key.Slot()) })
}
