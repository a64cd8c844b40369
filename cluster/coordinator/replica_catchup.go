package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Catch-up makes two replicas of a large object equal. The one that is ahead sends the missing deltas from its
// store's backlog, or the whole object if the backlog does not reach back far enough. Redis calls these partial and
// full resynchronization.

// deltasBytes is about how many bytes of deltas are sent in one message.
const deltasBytes = 128 << 10

// catchUp pulls a key from a replica and then pushes it back, so that both are equal. A replica that refuses to answer
// may be waiting for just that push, and its own repair sends what it has. done is called once, from any goroutine.
func (rep *replica) catchUp(peer ring.NodeID, key object.Key, done func(error)) {
	at := peerKey{peer, key}
	rep.pull(at, inPages(rep.CopyFrom, at, func(err error) {
		if err != nil && !errors.Is(err, errRefused) {
			done(err)
			return
		}
		rep.push(at, inPages(rep.CopyTo, at, done))
	}))
}

// inPages wraps done, so that an object that turns out too large for one message is first copied in pages.
func inPages(copied func(ring.NodeID, object.Key, func(error)), at peerKey, done func(error)) func(error) {
	return func(err error) {
		if errors.Is(err, engine.ErrTooLarge) {
			copied(at.peer, at.key, done)
			return
		}
		done(err)
	}
}

// copyLater copies an object to a replica in the background, since that may take longer than any command.
// Concurrent calls share one copy.
func (rep *replica) copyLater(at peerKey) {
	rep.pullsMu.Lock()
	begun := rep.copying[at]
	rep.copying[at] = true
	rep.pullsMu.Unlock()
	if begun {
		return
	}
	rep.CopyTo(at.peer, at.key, func(err error) {
		rep.pullsMu.Lock()
		delete(rep.copying, at)
		rep.pullsMu.Unlock()
		if err != nil {
			rep.warn("a large object could not be copied", at.peer, err)
		}
		rep.touch(at.peer, at.key) // it misses what was written during the copy
	})
}

// warn logs a failed catch-up, at a limited rate: with a full disk each command on the key can cause one.
func (rep *replica) warn(message string, peer ring.NodeID, err error) {
	rep.warnings.Do(func() { rep.Logger.Warn(message, "peer", peer, "error", err) })
}

var (
	// errNotTaken means that a replica did not accept what it was sent.
	errNotTaken = errors.New("the replica has not taken it")
	// errRefused means that a replica refused a read, for example because its store is incomplete or the request was
	// too old.
	errRefused = errors.New("the replica refuses to answer")
)

// wholeTimeouts is how many request timeouts reading or merging a whole object may take.
const wholeTimeouts = 5

// push sends a replica the changes of a key that it misses. done is called once, from any goroutine.
func (rep *replica) push(at peerKey, done func(error)) {
	own, err := rep.Store.Digest(at.key)
	if err != nil {
		done(err)
		return
	}
	digest := message{b: appendDigestItem(nil, at.key, own)}
	rep.call(at, KindDigest, &digest, rep.Settings().Timeout, func(payload []byte, err error) {
		if errors.Is(err, errRefused) {
			rep.pushWhole(at, done) // a bootstrapping store refuses reads but accepts writes
			return
		}
		if err != nil {
			done(err)
			return
		}
		r := wire.NewReader(payload)
		switch r.Byte() {
		case digestSame:
			done(nil)
		case digestSeen:
			seen, err := decodeContext(r.Bytes())
			if err != nil {
				done(err)
				return
			}
			rep.pushDeltas(at, seen, done)
		default:
			rep.pushWhole(at, done)
		}
	})
}

// deltasSince returns a page of the deltas that a replica misses, if they are in the backlog and it supports them.
func (rep *replica) deltasSince(at peerKey, seen causal.Context) (deltas [][]byte, ok bool) {
	deltas, ok = rep.Store.DeltasSince(at.key, seen, deltasBytes)
	return deltas, ok && (!rep.speaksV4(at.peer) || !slices.ContainsFunc(deltas, isPatch))
}

func isPatch(delta []byte) bool {
	d, err := object.DecodeDelta(delta)
	return err == nil && d.Patch != nil
}

// pushDeltas sends a replica the deltas after the context seen, or else the whole object.
func (rep *replica) pushDeltas(at peerKey, seen causal.Context, done func(error)) {
	deltas, ok := rep.deltasSince(at, seen)
	if !ok {
		rep.pushWhole(at, done)
		return
	}
	var payload message
	size := 0
	for _, delta := range deltas {
		payload.change(at.key, rep.effectOfDelta(at, delta), formDelta, delta)
		size += len(delta)
	}
	rep.stats.CaughtUp.Add(uint64(len(deltas)))
	rep.call(at, KindReplicate, &payload, rep.Settings().Timeout, func(reply []byte, err error) {
		if err != nil || len(reply) != len(deltas) {
			done(errors.Join(err, errNotTaken))
			return
		}
		for _, status := range reply {
			if status != replicaHas {
				rep.pushWhole(at, done)
				return
			}
		}
		if size < deltasBytes {
			done(nil)
			return
		}
		rep.push(at, done)
	})
}

// pushWhole sends a replica the whole object, unless that is too large for a message.
func (rep *replica) pushWhole(at peerKey, done func(error)) {
	rep.running.start(func() {
		rep.wholes <- struct{}{}
		finish := func(err error) {
			<-rep.wholes
			done(err)
		}
		encoding, err := rep.Store.WholeEncoding(at.key)
		if err != nil {
			finish(err)
			return
		}
		rep.stats.Refills.Add(1)
		var payload message
		rep.unshared.ResetPeer(at.key, string(at.peer))
		payload.change(at.key, effect{piggyback: rep.piggyback(at, encoding, dedup.RequestID{})}, formObject, encoding)
		rep.call(at, KindReplicate, &payload, wholeTimeouts*rep.Settings().Timeout, func(reply []byte, err error) {
			if err == nil && (len(reply) != 1 || !Has(reply[0])) {
				err = errNotTaken
			}
			finish(err)
		})
	})
}

// pull makes the local store cover what a replica now has of a key. done is called once, from any goroutine.
func (rep *replica) pull(at peerKey, done func(error)) { rep.pullUpTo(at, nil, done) }

// pullUpTo is pull, but needs only a context, if that is not empty. Concurrent calls share their requests. One that is
// already in flight may be answered with an older version, and is then followed by another.
func (rep *replica) pullUpTo(at peerKey, needed causal.Context, done func(error)) {
	rep.sharePull(at, done, func(err error) {
		if err != nil || (len(needed) > 0 && rep.Store.Covers(at.key, needed)) {
			done(err)
		} else {
			rep.sharePull(at, done, done)
		}
	})
}

// sharePull starts a pull that ends with own, or joins the running one, which then ends with joined.
func (rep *replica) sharePull(at peerKey, own, joined func(error)) {
	rep.pullsMu.Lock()
	if waiting, running := rep.pulls[at]; running {
		rep.pulls[at] = append(waiting, joined)
		rep.pullsMu.Unlock()
		return
	}
	rep.pulls[at] = []func(error){own}
	rep.pullsMu.Unlock()
	rep.pullFrom(at, false)
}

func (rep *replica) pulled(at peerKey, err error) {
	rep.replaying.Delete(at)
	rep.pullsMu.Lock()
	waiting := rep.pulls[at]
	delete(rep.pulls, at)
	rep.pullsMu.Unlock()
	for _, done := range waiting {
		done(err)
	}
}

// pullFrom requests a page of deltas, or the whole object.
func (rep *replica) pullFrom(at peerKey, whole bool) {
	var seen causal.Context
	if own, err := rep.Store.Peek(at.key); err != nil {
		rep.pulled(at, err)
		return
	} else if own != nil && !whole {
		seen = own.Context
	}
	rep.requestPull(at, seen, time.Now())
}

// requestPull repeats its request if the nodes first have to agree on a ring, as the read that waits for it would.
func (rep *replica) requestPull(at peerKey, seen causal.Context, began time.Time) {
	fetch := message{b: appendFetchItem(nil, at.key, seen)}
	rep.call(at, KindFetch, &fetch, wholeTimeouts*rep.Settings().Timeout, func(reply []byte, err error) {
		switch {
		case err == nil:
			rep.mergePulled(at, seen, reply)
		case errors.Is(err, errOtherRing):
			rep.Agree(at.peer, func(same bool) {
				if same && rep.mayRepeat(began) {
					rep.requestPull(at, seen, began)
				} else {
					rep.pulled(at, err)
				}
			})
		default:
			rep.pulled(at, err)
		}
	})
}

// mergePulled merges a replica's response, and requests the next page if there is one.
func (rep *replica) mergePulled(at peerKey, seen causal.Context, payload []byte) {
	r := wire.NewReader(payload)
	how := r.Byte()
	switch how {
	case digestSame:
		rep.pulled(at, r.Err(ErrMalformed))
		return
	case digestLarge:
		rep.pulled(at, engine.ErrTooLarge)
		return
	}
	changes, more, err := decodeFetched(how, r.Bytes())
	err = errors.Join(err, r.Err(ErrMalformed))
	if err != nil {
		rep.pulled(at, err)
		return
	}
	if len(changes) > 1 {
		rep.replaying.Store(at, true)
	}
	tasks := make([]*engine.Task, len(changes))
	for i, in := range changes {
		in.key = at.key
		in.Slot, in.Func = at.key.Slot(), in
		tasks[i] = &in.Task
	}
	merged := func() {
		for _, in := range changes {
			switch {
			case in.Err != nil:
				rep.pulled(at, in.Err)
				return
			case in.gap && len(seen) > 0:
				rep.pullFrom(at, true)
				return
			case in.gap:
				rep.pulled(at, fmt.Errorf("%w: a delta in place of an object", ErrMalformed))
				return
			}
		}
		if more {
			rep.pullFrom(at, false)
			return
		}
		rep.pulled(at, nil)
	}
	callIfFinished(rep.Store.Do(tasks, merged), merged)
}

// appendFetchItem appends an item of a fetch request: a key and the requester's context. The reply is like a digest
// reply, but never has digestSeen. It may have digestDeltas with the missing deltas, or digestLarge alone if the object
// is too large for a message.
func appendFetchItem(b []byte, key object.Key, seen causal.Context) []byte {
	return wire.AppendBytes(wire.AppendKey(b, key), causal.AppendContext(nil, seen))
}

// appendDeltas appends deltas, and whether there are more.
func appendDeltas(b []byte, deltas [][]byte, more bool) []byte {
	b = wire.AppendBool(b, more)
	for _, d := range deltas {
		b = wire.AppendBytes(b, d)
	}
	return b
}

// decodeFetched reads an item of a reply to a fetch: an object, or deltas.
func decodeFetched(how byte, b []byte) (changes []*incoming, more bool, err error) {
	if how == digestDiffer {
		o, err := object.Decode(b)
		return []*incoming{{object: o}}, false, err
	}
	r := wire.NewReader(b)
	more = r.Byte() == 1
	for r.Len() > 0 {
		encoded := r.Bytes()
		d, err := object.DecodeDelta(encoded)
		if err != nil {
			return nil, false, err
		}
		changes = append(changes, &incoming{delta: d, encoded: encoded})
	}
	if how != digestDeltas || r.Failed() || len(changes) == 0 {
		return nil, false, ErrMalformed
	}
	return changes, more, nil
}

// hintAt fetches a fallback's hint for a key; it returns nil if there is none.
func (rep *replica) hintAt(id ring.NodeID, key object.Key) (hint *object.Object, err error) {
	query := message{b: appendDigestItem(nil, key, 0)}
	done := make(chan struct{})
	rep.call(peerKey{id, key}, KindHintDigest, &query, rep.Settings().Timeout, func(reply []byte, failed error) {
		defer close(done)
		r := wire.NewReader(reply)
		how := r.Byte()
		err = failed
		if err != nil || how != digestDiffer {
			return
		}
		if encoding := r.Bytes(); len(encoding) > 0 {
			hint, err = object.Decode(bytes.Clone(encoding))
		}
		err = errors.Join(err, r.Err(ErrMalformed))
	})
	<-done
	return hint, err
}
