package coordinator

import (
	"iter"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A command with a request id may be sent to several coordinators and takes effect once; package dedup has the rules.
// This file has the replica's part: its promises to later attempts, and its vote on incoming changes. prepare.go has
// the part of a retry's coordinator.

const (
	// rememberEffects is how long a store retains the request ids of its changes. It must cover the time during which
	// the client's node may still retry the command.
	rememberEffects = 10 * time.Second
	// rememberPromises is how long a store rejects superseded attempts. A node that was paused for longer has lost its
	// connections, and its messages are refused as too old.
	rememberPromises = 15 * time.Minute
)

// effect is the exactly-once metadata that is sent with a change.
type effect struct {
	reqID     dedup.RequestID
	reply     []byte           // empty if it is too long to send
	piggyback *dedup.Piggyback // may be nil; if set, reqID may be zero
}

// maxRecordedReply is the size of the longest reply that is sent with the changes.
const maxRecordedReply = 16 << 10

// known returns reply, or nil if none was sent.
func known(reply []byte) []byte {
	if len(reply) == 0 {
		return nil
	}
	return reply
}

// mayRollBack reports whether an effect that a prepare has found in the local store may yet be rolled back, or has been
// since. The table is checked last, because a rollback updates it before it unblocks the key.
func (rep *replica) mayRollBack(key object.Key, reqID dedup.RequestID) bool {
	return rep.inDoubt.blocked(key) || rep.unshared.HasCommand(key, reqID) || !rep.requestIDs.HoldsAny(reqID)
}

// promise prepares an attempt at the local store, and remembers the keys if that supersedes an earlier one.
func (rep *replica) promise(keys iter.Seq[object.Key], reqID dedup.RequestID, now int64) (dedup.Response, []byte) {
	answer, reply := rep.requestIDs.Prepare(reqID, now)
	if (answer == dedup.Free || answer == dedup.RolledBack) && reqID.Attempt > 0 {
		for key := range keys {
			rep.noteSuperseded(key, now)
		}
	}
	return answer, reply
}

// servedPrepare is one command of a prepare or reserve request.
type servedPrepare struct {
	engine.Task
	from     ring.NodeID
	key      object.Key
	reqID    dedup.RequestID
	rep      *replica
	response dedup.Response
	reply    []byte
	reserves bool // the requester holds the effect
}

// Run prepares the command at the local store.
func (s *servedPrepare) Run(access *engine.Access) {
	switch rep := s.rep; {
	case !s.reserves:
		s.response, s.reply = rep.promise(s.Keys, s.reqID, access.Now())
	case rep.superseded.outlivesPromise(peerKey{s.from, s.key}) && !rep.requestIDs.Holds(s.reqID):
		s.response = dedup.Later
	default:
		s.response = rep.requestIDs.Reserve(s.reqID, access.Now())
	}
}

// Keys yields the command's first key.
func (s *servedPrepare) Keys(yield func(object.Key) bool) { yield(s.key) }

// servePrepare responds with one byte per command, followed by the recorded reply if the store holds the effect.
func (rep *replica) servePrepare(from ring.NodeID, request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	var all []*servedPrepare
	var tasks []*engine.Task
	for r.Len() > 0 {
		s := &servedPrepare{from: from, key: r.Key(), reqID: readRequestID(&r), rep: rep}
		s.reserves = request.Kind == KindReserve
		s.Slot, s.Func, s.Barrier = s.key.Slot(), s, true // the command's change of another key may be in progress
		all, tasks = append(all, s), append(tasks, &s.Task)
	}
	if r.Failed() || len(all) == 0 {
		return ErrMalformed
	}
	respond := func() {
		var reply []byte
		for _, s := range all {
			if s.Err != nil {
				request.Respond(StatusRefused)
				return
			}
			inDoubt := false
			switch {
			case s.response == dedup.Held:
				inDoubt = rep.mayRollBack(s.key, s.reqID)
			case s.response == dedup.Free && s.reqID.Attempt > 0:
				inDoubt = rep.mayHaveOrphan(s.key)
			}
			if inDoubt {
				s.response = dedup.InDoubt
			}
			reply = append(reply, byte(s.response))
			if s.response == dedup.Held {
				reply = wire.AppendBytes(reply, s.reply)
			}
		}
		rep.respond(request, StatusOK, reply)
	}
	callIfFinished(rep.Store.Do(tasks, respond), respond)
	return nil
}

// vote checks an incoming change against the dedup table, and records it there.
type vote struct {
	by      effect
	table   *dedup.Table      // nil if the change has no request ids
	verdict byte              // why the change was rejected; replicaHas if it was not
	added   []dedup.RequestID // piggybacked ids that were new to the table
	noted   bool
	// bases holds the piggybacks of all changes of a command that has several, which are accepted all or none.
	bases []*dedup.Piggyback
}

// beginVotes prepares the votes on the n changes of a request. The changes of one command are consecutive.
func beginVotes(table *dedup.Table, n int, at func(int) *vote) {
	for from, to := 0, 0; from < n; from = to {
		reqID := at(from).by.reqID
		to++
		for reqID.IsSet() && to < n && at(to).by.reqID == reqID {
			to++
		}
		var bases []*dedup.Piggyback
		for i := from; i < to && to-from > 1; i++ {
			if p := at(i).by.piggyback; p != nil {
				bases = append(bases, p)
			}
		}
		for i := from; i < to; i++ {
			if v := at(i); reqID.IsSet() || v.by.piggyback != nil {
				v.table, v.bases = table, bases
			}
		}
	}
}

// admits reports whether the store may accept the change.
func (v *vote) admits(now int64) bool {
	if v.noted { // by a run that the store has stopped
		v.forget()
	}
	reqID := v.by.reqID
	switch {
	case reqID.IsSet() && !v.table.Admits(reqID):
		v.verdict = replicaSuperseded
	case v.bases != nil && !v.table.Holds(reqID):
		v.verdict = v.check(v.bases...)
	case v.by.piggyback != nil:
		v.verdict = v.check(v.by.piggyback)
	default:
		v.verdict = replicaHas
	}
	if v.verdict == replicaRefuse && reqID.IsSet() {
		if response, _ := v.table.Prepare(reqID.Next(), now); response == dedup.Free {
			v.verdict = replicaAborted
		}
	}
	return v.verdict == replicaHas
}

// check returns the verdict on the commands that a change builds on.
func (v *vote) check(bases ...*dedup.Piggyback) byte {
	for _, p := range bases {
		if p.After.IsSet() && !v.table.Holds(p.After) {
			if !v.table.Admits(p.After) {
				return replicaRefuse
			}
			return replicaGap
		}
		if slices.ContainsFunc(p.Effects, func(e dedup.Effect) bool { return !v.table.Admits(e.ID) }) {
			return replicaRefuse
		}
	}
	return replicaHas
}

// note records that the store has accepted the change.
func (v *vote) note(now int64) {
	v.verdict = replicaHas
	if v.table == nil {
		return
	}
	v.noted = true
	if v.by.reqID.IsSet() {
		v.table.Record(v.by.reqID, known(v.by.reply), now)
	}
	if v.by.piggyback == nil {
		return
	}
	for _, e := range v.by.piggyback.Effects {
		if !v.table.Holds(e.ID) {
			v.table.Record(e.ID, known(e.Reply), now)
			v.added = append(v.added, e.ID)
		}
	}
}

// forget undoes note for a run that was not committed.
func (v *vote) forget() {
	if v.by.reqID.IsSet() && v.table != nil {
		v.table.Forget(v.by.reqID)
	}
	for _, reqID := range v.added {
		v.table.Forget(reqID)
	}
	v.added, v.noted = nil, false
}
