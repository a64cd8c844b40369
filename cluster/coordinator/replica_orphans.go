package coordinator

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A coordinator can die with a change on its disk that no other store has: an orphaned write. Another node runs the
// next attempt, and after the restart nothing on the first node's disk shows that its change was superseded. The other
// stores tell it the keys as soon as it connects: see replica_superseded.go.

// serveSuperseded rolls back the changes of the listed keys that this store made before its restart and that no other
// replica has. It acknowledges the keys when no attempt from before is left that a crash could orphan.
func (rep *replica) serveSuperseded(request *transport.Request) error {
	r, end := wire.NewReader(request.Payload), rep.Store.StartTime().Milliseconds()
	promised := period{end, end} // an earlier version does not tell
	if request.Kind == KindSupersededIn {
		promised = readPeriod(&r)
	}
	keys := readKeys(&r)
	if r.Failed() {
		return ErrMalformed
	}
	status, listed := StatusOK, len(keys)
	if keys = slices.DeleteFunc(keys, rep.inDoubt.blocked); len(keys) < listed {
		status = StatusRefused
	}
	keys = slices.DeleteFunc(keys, func(key object.Key) bool { return !rep.changedBeforeRestart(key, promised) })
	if len(keys) == 0 {
		request.Respond(status)
		return nil
	}
	d := rep.inDoubt.block(keys)
	request.KeepAlive()
	rep.running.start(func() {
		began, age := time.Now(), rep.Store.Now().UnixMilli()-promised.last
		for _, key := range keys {
			r := rep.orphanOf(key)
			r.began, r.retriesEnded = began, request.Kind == KindSupersededIn && age > rememberEffects.Milliseconds()
			if err := rep.rollBack(&r); err != nil && !errors.Is(err, ErrClusterDown) {
				rep.Logger.Warn("a possibly superseded write was not rolled back", "error", err)
			}
		}
		if rep.running.closed() || rep.Store.Sync() != nil { // once for all keys, and before they are unblocked
			status = StatusRefused
		}
		rep.inDoubt.end(d)
		request.Respond(status)
	})
	return nil
}

// changedBeforeRestart reports whether the last change of a key by an earlier process of this store may be an attempt
// that was superseded in a period. It is false if the change may have been acknowledged with W=1, and so is kept.
func (rep *replica) changedBeforeRestart(key object.Key, promised period) bool {
	own, err := rep.Store.Peek(key)
	if err != nil || len(rep.Ring().Primaries(key.Slot())) < 2 { // no other replica can have run the command
		return false
	}
	var last causal.Time
	for _, e := range contextOf(own) {
		if e.Node == rep.Store.Node() && e.Time <= rep.Store.StartTime() {
			last = max(last, e.Time)
		}
	}
	margin := rep.Store.MaxDrift() + causal.Reserve + 2*rep.Settings().Timeout
	return last != 0 && promised.isNear(last.Milliseconds(), margin) && !rep.unreplicated.since(rep.Store, last)
}

// A coordinator with an orphaned write can also restart before the next attempt is made. The prepare then asks whether
// it holds the effect, which its disk does not record. So it first rolls back what all other replicas miss, and
// responds InDoubt until it has.

// orphans tracks the keys that a prepare asked about and that this store changed shortly before its restart.
type orphans struct {
	deciding atomic.Int32 // keys for which rollBack is running

	mu   sync.Mutex // guards keys
	keys map[object.Key]bool
}

// note adds a key. known reports that it was present already, and settled that it has been resolved.
func (l *orphans) note(key object.Key) (settled, known bool) {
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

// end marks a key as resolved, or else forgets it so that the next prepare checks it again.
func (l *orphans) end(key object.Key, settled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if settled {
		l.keys[key] = true
	} else {
		delete(l.keys, key)
	}
}

// mayHaveOrphan reports whether this store may have an orphaned write of a key, and starts to resolve it. After
// rememberEffects, no command from before the restart is retried any more.
func (rep *replica) mayHaveOrphan(key object.Key) bool {
	if time.Since(rep.inDoubt.begun) >= rememberEffects {
		return false
	}
	if now := rep.Store.Now().UnixMilli(); !rep.changedBeforeRestart(key, period{now, now}) {
		return false
	}
	settled, known := rep.orphans.note(key)
	if known {
		return !settled
	}
	rep.running.start(func() {
		// Reads of the key are not blocked in the usual case. The requester's coordinator is down, so they need this
		// node.
		r := rep.orphanOf(key)
		var err error
		if !rep.replicated(&r) {
			d := rep.inDoubt.block([]object.Key{key})
			defer rep.inDoubt.end(d)
			err = errors.Join(rep.rollBack(&r), rep.Store.Sync()) // before the key is unblocked: see resolve
		}
		rep.orphans.end(key, err == nil || errors.Is(err, errUnreplicated))
	})
	return true
}

// orphanOf describes the rollback of a key's changes from before the restart.
func (rep *replica) orphanOf(key object.Key) rollback {
	return rollback{key: key, replicas: rep.Ring().Primaries(key.Slot()), until: rep.Store.StartTime()}
}

// replicated reports whether another replica has all changes that earlier runs of this store have made of a key. One
// such answer proves that there is nothing to roll back, whichever replicas are down.
func (rep *replica) replicated(r *rollback) bool {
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
		rep.requestContext(peerKey{id, r.key}, func(theirs causal.Context, err error) {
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

// requestContext requests a replica's context of a key. done is called once, from any goroutine.
func (rep *replica) requestContext(at peerKey, done func(causal.Context, error)) {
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
