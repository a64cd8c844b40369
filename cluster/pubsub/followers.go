package pubsub

import (
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/subscription"
)

const (
	// lease is for how long an answer to a follower holds, from when that has asked. Both ends measure it from the asking on: what a follower believes ends
	// before this node ceases to reckon with it.
	lease = 600 * time.Millisecond
	// renewal is how soon a follower has an answer when there is no news.
	renewal = lease / 4
	// keptChanges is how many changes are kept for followers. A follower that lacks more is told of everything.
	keptChanges = 8192
)

// followers are the nodes that follow what clients of this node want. They belong to the service's mu, held for writing.
type followers struct {
	s       *Service
	run     uint64 // tells this process from others with its node's id
	all     map[ring.NodeID]*follower
	last    uint64                // the number of the latest change, from 1 on
	changes []subscription.Change // the latest; fewer than there were while nobody followed
	waiting []waiting             // in the order of their changes
	answers []func()              // to be called when mu is free
	timer   *time.Timer           // looks at waiting when a lease ends
}

// follower is a node that follows.
type follower struct {
	knows uint64 // the number of the latest change that it has confirmed
	until time.Time
	reply func(payload []byte) // answers the request that it waits with; nil when there is none
	asked time.Time
}

// waiting is a client that waits for followers to know of a change.
type waiting struct {
	change uint64
	done   func()
}

// note takes a change of what is wanted here.
func (f *followers) note(c subscription.Change) {
	f.last++
	if len(f.all) == 0 {
		f.changes = nil // the next follower is told of everything
		return
	}
	if len(f.changes) >= 2*keptChanges {
		f.changes = append(f.changes[:0], f.changes[keptChanges:]...)
	}
	f.changes = append(f.changes, c)
}

// follow takes a request of a follower, which knows of changes up to a number of a run. reply is called once, when there is news, or soon.
func (f *followers) follow(id ring.NodeID, run, knows uint64, reply func([]byte)) {
	if knows == farewell {
		delete(f.all, id)
		f.answers = append(f.answers, func() { reply(nil) })
		return
	}
	now := f.s.o.Now()
	to := f.all[id]
	if to == nil {
		to = &follower{}
		f.all[id] = to
	}
	if run != f.run {
		knows = 0
	}
	to.knows, to.until, to.asked, to.reply = knows, now.Add(lease), now, reply
	time.AfterFunc(renewal, func() { f.renew(to, now) })
}

// renew answers a request without news, unless it has been answered.
func (f *followers) renew(to *follower, asked time.Time) {
	f.s.mu.Lock()
	if to.reply == nil || !to.asked.Equal(asked) {
		f.s.mu.Unlock()
		return
	}
	reply, payload := to.reply, f.news(to)
	to.reply = nil
	f.s.mu.Unlock()
	reply(payload)
}

// due are the answers to be given now: to followers that lack something, and to clients that have waited for them to know it.
func (f *followers) due() (answers []func()) {
	answers, f.answers = f.answers, nil
	for _, to := range f.all {
		if to.reply != nil && (to.knows < f.last || to.knows == 0) {
			reply, payload := to.reply, f.news(to)
			to.reply = nil
			answers = append(answers, func() { reply(payload) })
		}
	}
	if len(f.waiting) > 0 {
		answers = append(answers, f.settle()...)
	}
	return answers
}

// news is what a follower lacks: the changes, or everything.
func (f *followers) news(to *follower) []byte {
	kept := uint64(len(f.changes))
	if to.knows > 0 && to.knows <= f.last && f.last-to.knows <= kept {
		return appendNews(nil, news{f.run, f.last, false, f.changes[kept-(f.last-to.knows):]})
	}
	var all []subscription.Change
	for _, k := range []subscription.Kind{subscription.Channel, subscription.Pattern, subscription.Shard} {
		f.s.table.Each(k, func(t *subscription.Topic) { all = append(all, subscription.ChangeOf(t.Kind, t.Name, false)) })
	}
	return appendNews(nil, news{f.run, f.last, true, all})
}

// know reports whether all followers know of all changes. Otherwise done, if not nil, is called when they do, or their leases have ended.
func (f *followers) know(done func()) bool {
	if lags, _ := f.lags(f.last); !lags {
		return true
	}
	if done != nil {
		f.waiting = append(f.waiting, waiting{f.last, done})
	}
	return false
}

// lags reports whether some follower does not know of a change, and until when that is to be reckoned with. Followers whose lease has ended are forgotten.
func (f *followers) lags(change uint64) (lags bool, until time.Time) {
	now := f.s.o.Now()
	for id, to := range f.all {
		switch {
		case !now.Before(to.until):
			delete(f.all, id)
		case to.knows < change:
			if !lags || to.until.Before(until) {
				until = to.until
			}
			lags = true
		}
	}
	if len(f.all) == 0 {
		f.changes = nil
	}
	return lags, until
}

// settle are the clients that have waited long enough. It has itself called again when the next lease ends that others wait for.
func (f *followers) settle() (done []func()) {
	for len(f.waiting) > 0 {
		lags, until := f.lags(f.waiting[0].change)
		if lags {
			f.wakeAt(until)
			break
		}
		done = append(done, f.waiting[0].done)
		f.waiting = f.waiting[1:]
	}
	return done
}

func (f *followers) wakeAt(until time.Time) {
	if f.timer != nil {
		f.timer.Stop()
	}
	f.timer = time.AfterFunc(max(0, until.Sub(f.s.o.Now())), func() {
		f.s.mu.Lock()
		f.s.unlock()
	})
}
