package transaction

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// A transaction's messages and keyspace events are published after its commit. Transactions end on any goroutine, so on
// a standalone node a run reserves their places while it still holds its shards, as single commands do.

// publish schedules a message for after the commit, and replies with the estimated number of receivers. It reports
// false if the run must end.
func (s *Txn) publish(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	if s.h.Cluster.Regions().LivesElsewhere(args[1]) {
		w.Error(command.ErrorText(region.ErrChannel))
		return true
	}
	channels := s.h.Cluster.Channels()
	m := spec.Message(command.CopyOf(args))
	receivers, known := channels.Receivers(m)
	slow := s.InScript() && !s.interruptible && len(s.known) > 0 // without its keys, its rehearsal might not end
	if !known && !s.scripting.followed && !slow {
		if _, ok := s.cachedQuery("subscriptions", awaitSubscriptions); !ok {
			return false
		}
		receivers, _ = channels.Receivers(m)
	}
	w.Int(receivers)
	s.footprint.other += sizeOfCopy(args)
	after := &s.afterCommit
	if !s.deferredOps.empty() {
		after = &s.deferredOps.messages
	}
	*after = append(*after, func() { channels.Publish(m, nil) })
	return true
}

func awaitSubscriptions(s *Txn) queryResult {
	s.h.Cluster.Channels().AwaitSubscriptions()
	s.scripting.followed = true
	return queryResult{}
}

// reservation is the places of a run's events and messages.
type reservation struct {
	events    []*pubsub.EventEntry
	messages  *pubsub.EventEntry
	committed bool
	pending   atomic.Int32 // of publishReserved and the messages, whichever ends last completes the transaction
}

// reserve makes the reservation of a run that may commit.
func (a *runner) reserve() {
	b := &a.fn
	if len(b.events)+len(b.afterCommit) == 0 || b.Access.Refused() != nil || !b.h.Cluster.Standalone() {
		return
	}
	r, order := &reservation{}, b.h.Cluster.EventOrder()
	for i := range b.events {
		r.events = append(r.events, order.Add(b.events[i].Key.Slot(), b.events[i:i+1]))
	}
	if send := b.afterCommit; len(send) > 0 {
		r.pending.Store(2)
		r.messages = order.AddFunc(func() {
			for _, f := range send {
				f()
			}
			if r.pending.Add(-1) == 0 {
				go a.complete(a.txn.Err) // later messages must not wait for the client's next commands
			}
		})
	}
	a.reserved, b.events, b.afterCommit = r, nil, nil
}

func (a *runner) cancelReservation() {
	if r := a.reserved; r != nil {
		a.reserved = nil
		r.settle(a.fn.h.Cluster.EventOrder())
	}
}

func (r *reservation) settle(order *pubsub.EventOrder) {
	for _, e := range r.events {
		order.Settle(e, r.committed)
	}
	if r.messages != nil {
		order.Settle(r.messages, r.committed)
	}
}

// publishReserved ends the reservation of the last run. It returns false if its messages have to wait for those of
// other transactions, and then completes the transaction later: the client's next message must not overtake them.
func (a *runner) publishReserved() (finished bool) {
	r := a.reserved
	a.cancelReservation()
	return r == nil || r.messages == nil || !r.committed || r.pending.Add(-1) == 0
}
