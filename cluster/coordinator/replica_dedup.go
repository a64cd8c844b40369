package coordinator

import (
	"iter"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A command with a request id may be given to several coordinators and takes effect once; package dedup has the rules.
// This file has the replica's part: its promises to later attempts, and its vote on the changes that arrive. claim.go
// has what the coordinator of a later attempt does first.

const (
	// rememberEffects is for how long a store knows which marked commands its changes came from: a client's command may
	// be given to the next coordinator until its own node has waited for the one before.
	rememberEffects = 10 * time.Second
	// rememberPromises is for how long it refuses the changes of attempts that were overtaken. Nodes that were stopped
	// for longer are removed from their connections, and what they send is too old.
	rememberPromises = 15 * time.Minute
)

// effect is what a marked command has done: its changes travel with it.
type effect struct {
	mark   dedup.Mark
	reply  []byte        // empty when it is too long to be sent along
	riders *dedup.Riders // nil for none; with them the mark may be the zero one
}

// longestReply is the length up to which a reply travels with the changes.
const longestReply = 16 << 10

// known is a reply, nil when it was not sent along.
func known(reply []byte) []byte {
	if len(reply) == 0 {
		return nil
	}
	return reply
}

// mayTakeBack reports whether the effect of a command that this store holds may have to go.
func (rep *replica) mayTakeBack(key object.Key, mark dedup.Mark) bool {
	return rep.unsure.doubts(key) || rep.unshared.Concerns(key, mark)
}

// promise asks this store for a command on some keys.
func (rep *replica) promise(keys iter.Seq[object.Key], mark dedup.Mark, now int64) (dedup.Answer, []byte) {
	answer, reply := rep.once.Claim(mark, now)
	if (answer == dedup.Free || answer == dedup.Undone) && mark.Attempt > 0 {
		for key := range keys {
			rep.overtaken.note(key)
		}
	}
	return answer, reply
}

// servedClaim is one command that another coordinator asks for.
type servedClaim struct {
	engine.Task
	key      object.Key
	mark     dedup.Mark
	rep      *replica
	answer   dedup.Answer
	reply    []byte
	reserves bool // the asker holds the effect
}

// Run asks this store.
func (s *servedClaim) Run(access *engine.Access) {
	if s.reserves {
		s.answer = s.rep.once.Reserve(s.mark, access.Now())
		return
	}
	s.answer, s.reply = s.rep.promise(s.Keys, s.mark, access.Now())
}

// Keys is the command's first key.
func (s *servedClaim) Keys(yield func(object.Key) bool) { yield(s.key) }

// serveClaim answers for each command of a request: a byte, and the noted reply where the effect is here.
func (rep *replica) serveClaim(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	var all []*servedClaim
	var tasks []*engine.Task
	for r.Len() > 0 {
		s := &servedClaim{key: r.Key(), mark: readMark(&r), rep: rep, reserves: request.Kind == KindReserve}
		s.Slot, s.Body, s.Behind = s.key.Slot(), s, true // a change of the command on another key may be under way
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
			unsure := false
			switch {
			case s.answer == dedup.Held:
				unsure = rep.mayTakeBack(s.key, s.mark)
			case s.answer == dedup.Free && s.mark.Attempt > 0:
				unsure = rep.hasLeftover(s.key)
			}
			if unsure {
				s.answer = dedup.Unsure
			}
			reply = append(reply, byte(s.answer))
			if s.answer == dedup.Held {
				reply = wire.AppendBytes(reply, s.reply)
			}
		}
		rep.respond(request, StatusOK, reply)
	}
	callIfFinished(rep.Store.Do(tasks, respond), respond)
	return nil
}

// vote is what a store's notes say to a change that arrives, and what they learn from it.
type vote struct {
	by    effect
	once  *dedup.Table // nil when no marked command is concerned
	no    byte         // why the change is not taken; replicaHas when it is
	noted []dedup.Mark // riders that were news
}

// begin has a table vote, where there is something to vote on.
func (v *vote) begin(table *dedup.Table) {
	if v.by.mark.Marked() || v.by.riders != nil {
		v.once = table
	}
}

// admits reports whether the store may take the change.
func (v *vote) admits() bool {
	v.no = replicaHas
	switch {
	case v.once == nil:
	case v.by.mark.Marked() && !v.once.Admits(v.by.mark):
		v.no = replicaVoid
	case v.by.riders == nil:
	case v.by.riders.After.Marked() && !v.once.Holds(v.by.riders.After):
		v.no = replicaGap
	default:
		for _, e := range v.by.riders.Effects {
			if !v.once.Admits(e.Mark) {
				v.no = replicaRefuse
			}
		}
	}
	return v.no == replicaHas
}

// note notes that the store has taken the change.
func (v *vote) note(access *engine.Access) {
	v.no = replicaHas
	if v.once == nil || access.Refused() != nil {
		return
	}
	if v.by.mark.Marked() {
		v.once.Note(v.by.mark, known(v.by.reply), access.Now())
	}
	if v.by.riders == nil {
		return
	}
	for _, e := range v.by.riders.Effects {
		if !v.once.Holds(e.Mark) {
			v.once.Note(e.Mark, known(e.Reply), access.Now())
			v.noted = append(v.noted, e.Mark)
		}
	}
}

// forget undoes note, for the commit has failed.
func (v *vote) forget() {
	if v.by.mark.Marked() && v.once != nil {
		v.once.Forget(v.by.mark)
	}
	for _, mark := range v.noted {
		v.once.Forget(mark)
	}
}
