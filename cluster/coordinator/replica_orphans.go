package coordinator

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A coordinator can die when a change is on its disk and no other store has it. Another node makes the next attempt at
// the command, and when the first is back nothing on its disk tells that its change was overtaken. So stores that have
// promised to take no earlier attempt remember the keys, and tell each peer when it connects, before anything else.

// overtaken are the keys of promises.
type overtaken struct {
	mu   sync.Mutex // guards keys
	keys map[object.Key]time.Time
}

const (
	// mostOvertaken is from how many keys on the old ones are forgotten. Promises are made for what was under way to a
	// node when it was lost.
	mostOvertaken = 1 << 16
	// overtakenAtOnce is how many keys a message names.
	overtakenAtOnce = 500
)

func (o *overtaken) note(key object.Key) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.keys == nil {
		o.keys = map[object.Key]time.Time{}
	}
	if len(o.keys) >= mostOvertaken {
		for k, at := range o.keys {
			if time.Since(at) > rememberPromises {
				delete(o.keys, k)
			}
		}
	}
	if len(o.keys) < mostOvertaken {
		o.keys[key] = time.Now()
	}
}

// tellOvertaken tells a peer of keys for which it may hold a change that was overtaken before it was lost.
func (rep *replica) tellOvertaken(peer ring.NodeID) {
	if !rep.Peers.SpeaksV20(string(peer)) {
		return
	}
	table := rep.Ring()
	rep.overtaken.mu.Lock()
	var m message
	n := 0
	var messages []message
	for key, at := range rep.overtaken.keys {
		if time.Since(at) > rememberPromises || !slices.Contains(table.Primaries(key.Slot()), peer) {
			continue
		}
		m.b = wire.AppendKey(m.b, key)
		n++
		if n%overtakenAtOnce == 0 {
			messages = append(messages, m)
			m = message{}
		}
	}
	rep.overtaken.mu.Unlock()
	if len(m.b) > 0 {
		messages = append(messages, m)
	}
	for i := range messages {
		rep.Peers.CallParts(string(peer), KindOvertaken, 0, messages[i].parts(nil), rep.Settings().Timeout,
			func(transport.Reply) {})
	}
}

// serveOvertaken takes back changes that an earlier run of this store has made of some keys, and that no other replica
// has.
func (rep *replica) serveOvertaken(request *transport.Request) error {
	r := wire.NewReader(request.Payload)
	var open []regret
	for r.Len() > 0 {
		key := object.Key(r.Key())
		if !r.Failed() && rep.leftBehind(key) {
			open = append(open, rep.orphanOf(key))
		}
	}
	if r.Failed() {
		return ErrMalformed
	}
	if len(open) > 0 {
		keys := make([]object.Key, len(open))
		for i := range open {
			keys[i] = open[i].key
		}
		d := rep.unsure.hold(keys)
		rep.running.start(func() {
			for i := range open {
				if err := rep.retake(&open[i]); err != nil && !errors.Is(err, ErrClusterDown) {
					rep.Logger.Warn("a change that another node may have made as well is kept", "error", err)
				}
			}
			rep.unsure.end(d)
		})
	}
	request.Respond(StatusOK)
	return nil
}

// lastMoments is how long before its end a store can have made changes that it did not send, its clock's reserve
// included.
const lastMoments = causal.Reserve + 5*time.Second

// leftBehind reports whether this store has changed a key shortly before its last run ended. Where some client asked
// for W=1 then, that change alone may have been acknowledged, and is kept.
func (rep *replica) leftBehind(key object.Key) bool {
	own, err := rep.Store.Peek(key)
	if err != nil || own == nil || rep.Settings().Quorum.W < 2 {
		return false
	}
	end := rep.Store.Begun()
	if rep.lone.since(rep.Store, causal.TimeAt(end.Milliseconds()-lastMoments.Milliseconds())) {
		return false
	}
	return slices.ContainsFunc(own.Context, func(e causal.Entry) bool {
		return e.Node == rep.Store.Node() && e.Time <= end &&
			e.Time.Milliseconds() > end.Milliseconds()-lastMoments.Milliseconds()
	})
}

// A coordinator can die when a change is on its disk and no other store has it, and be back before another node makes
// the next attempt at the command. Then it is asked whether it has the effect, and its disk does not tell. So it gives
// up first what all other replicas lack, and until then its answer is that it is not sure.

// leftovers are the keys that this node was asked for, and has changed shortly before it was started.
type leftovers struct {
	deciding atomic.Int32 // keys for which retake is running

	mu   sync.Mutex // guards keys
	keys map[object.Key]bool
}

// note notes a key. known says that it was noted before, and settled what has become of it.
func (l *leftovers) note(key object.Key) (settled, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	settled, known = l.keys[key]
	if !known {
		if l.keys == nil {
			l.keys = map[object.Key]bool{}
		}
		l.keys[key] = false
	}
	return settled, known
}

// end notes whether a key is settled. Else it is looked at again with the next question.
func (l *leftovers) end(key object.Key, settled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if settled {
		l.keys[key] = true
	} else {
		delete(l.keys, key)
	}
}

// hasLeftover reports whether this store may have a change of a key from before it was started that no other has, and
// sees to it that this ends. Later than rememberEffects nobody makes a further attempt at a command from before.
func (rep *replica) hasLeftover(key object.Key) bool {
	if time.Since(rep.unsure.begun) >= rememberEffects || !rep.leftBehind(key) {
		return false
	}
	settled, known := rep.leftovers.note(key)
	if known {
		return !settled
	}
	rep.running.start(func() {
		// Reads of the key are not blocked for the usual case. The asker's coordinator is down, so they need this node.
		r := rep.orphanOf(key)
		var err error
		if !rep.replicated(&r) {
			d := rep.unsure.hold([]object.Key{key})
			defer rep.unsure.end(d)
			err = rep.retake(&r)
		}
		rep.leftovers.end(key, err == nil)
	})
	return true
}

// orphanOf names the changes of a key that earlier runs of this store have made, and perhaps sent to nobody.
func (rep *replica) orphanOf(key object.Key) regret {
	return regret{key: key, replicas: rep.Ring().Primaries(key.Slot()), until: rep.Store.Begun()}
}

// replicated reports whether another replica has all changes that earlier runs of this store have made of a key. One
// such answer proves that there is nothing to roll back, whichever replicas are down.
func (rep *replica) replicated(r *regret) bool {
	own, err := rep.Store.Peek(r.key)
	if err != nil {
		return false
	}
	earlier := slices.DeleteFunc(slices.Clone(contextOf(own)), func(e causal.Entry) bool {
		return e.Node != rep.Store.Node() || e.Time > r.until
	})
	covered, asked := make(chan bool, len(r.replicas)), 0
	for _, id := range r.replicas {
		if up, _ := rep.Peers.Reach(string(id)); id == rep.Self || !up {
			continue
		}
		asked++
		rep.askContext(place{id, r.key}, func(theirs causal.Context, err error) {
			covered <- err == nil && theirs.CoversAll(earlier)
		})
	}
	for range asked {
		if <-covered {
			return true
		}
	}
	return false
}

// askContext asks a replica for its context of a key. done is called once, from any goroutine.
func (rep *replica) askContext(at place, done func(causal.Context, error)) {
	query := message{b: appendDigestItem(nil, at.key, 0)} // only a replica without the key has this digest
	rep.call(at, KindDigest, &query, rep.Settings().Timeout, func(reply []byte, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		done(decodeAnsweredContext(reply))
	})
}

// decodeAnsweredContext reads the reply to a digest request for one key. The context is nil if the digests are equal.
func decodeAnsweredContext(reply []byte) (causal.Context, error) {
	r := wire.NewReader(reply)
	switch how := r.Byte(); how {
	case digestSame:
		return nil, r.Err(ErrMalformed)
	case digestSeen:
		seen, err := decodeContext(r.Bytes())
		return seen, errors.Join(err, r.Err(ErrMalformed))
	default:
		whole, err := decodeWhole(bytes.Clone(reply))
		return contextOf(whole), err
	}
}
