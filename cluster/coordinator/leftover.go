package coordinator

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A coordinator can die when a change is on its disk and no other store has it, and be back before another node makes the next attempt at the command. Then
// it is asked whether it has the effect, and its disk does not tell. So it gives up first what all other replicas lack, and until then its answer is that it is not sure.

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

// hasLeftover reports whether this store may have a change of a key from before it was started that no other has, and sees to it that this ends. Later than
// rememberEffects nobody makes a further attempt at a command from before.
func (c *Coordinator) hasLeftover(key object.Key) bool {
	if time.Since(c.unsure.begun) >= rememberEffects || !c.leftBehind(key) {
		return false
	}
	settled, known := c.leftovers.note(key)
	if known {
		return !settled
	}
	c.running.start(func() {
		// Reads of the key are not blocked for the usual case. The asker's coordinator is down, so they need this node.
		r := c.orphanOf(key)
		var err error
		if !c.replicated(&r) {
			d := c.unsure.hold([]object.Key{key})
			defer c.unsure.end(d)
			err = c.retake(&r)
		}
		c.leftovers.end(key, err == nil)
	})
	return true
}

// orphanOf names the changes of a key that earlier runs of this store have made, and perhaps sent to nobody.
func (c *Coordinator) orphanOf(key object.Key) regret {
	return regret{key: key, replicas: c.Ring().Primaries(key.Slot()), until: c.Store.Begun()}
}

// replicated reports whether another replica has all changes that earlier runs of this store have made of a key. One
// such answer proves that there is nothing to roll back, whichever replicas are down.
func (c *Coordinator) replicated(r *regret) bool {
	own, err := c.Store.Peek(r.key)
	if err != nil {
		return false
	}
	earlier := slices.DeleteFunc(slices.Clone(contextOf(own)), func(e causal.Entry) bool {
		return e.Node != c.Store.Node() || e.Time > r.until
	})
	covered, asked := make(chan bool, len(r.replicas)), 0
	for _, id := range r.replicas {
		if up, _ := c.Peers.Reach(string(id)); id == c.Self || !up {
			continue
		}
		asked++
		c.askContext(place{id, r.key}, func(theirs causal.Context, err error) {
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
func (c *Coordinator) askContext(at place, done func(causal.Context, error)) {
	query := message{b: appendDigestItem(nil, at.key, 0)} // only a replica without the key has this digest
	c.call(at, KindDigest, &query, c.Settings().Timeout, func(reply []byte, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		q := question{items: make([]questionItem, 1)}
		r := wire.NewReader(reply)
		err = errors.Join(q.decode(&r), r.Err(ErrMalformed))
		if item := q.items[0]; item.answer != nil {
			done(item.answer.Context, err)
		} else {
			done(item.seen, err)
		}
	})
}

// RollingBack reports whether this node is deciding about writes of its last run, which takes all their replicas.
func (c *Coordinator) RollingBack() bool { return c.leftovers.deciding.Load() > 0 }
