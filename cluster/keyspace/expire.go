package keyspace

import (
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

const (
	// expireInterval is how often expired keys are looked for.
	expireInterval = 500 * time.Millisecond
	// expireGrace is how long an expired key is left alone: it is hidden since its deadline, and a node whose clock is
	// a little behind may still give it a later one.
	expireGrace = time.Second
	// expireTold stands for both where somebody wants to be told of the end of keys.
	expireTold = 100 * time.Millisecond
	// expireBatch is how many keys a sole store forgets together: a client may have to wait for as many. expireRound is how many are removed under
	// one round of quorums, which takes longer than the keys do.
	expireBatch, expireRound = 256, 256
)

// expireDutyCycle rests for half as long as a batch took, since compactions follow on another processor, and for as
// long as it took when others need the processors.
var expireDutyCycle = throttle.DutyCycle{RestRatio: 1, Uncontended: 4 * time.Millisecond}

// Expire removes expired keys of the slots that this node coordinates, until the node stops. Keys whose coordinator does
// not remove them, since it is away or never knew of the deadline, are passed by, and met again on the next way
// through.
func (w *Sweeper) Expire() {
	for w.peers.Sleep(w.expirePause()) {
		if err := w.expireDue(); err != nil {
			w.logger.Warn("looking for expired keys", "error", err)
		}
	}
}

// HoldWhile has expired keys be left in the store while a condition holds.
func (w *Sweeper) HoldWhile(holds func() bool) { w.held.Store(&holds) }

func (w *Sweeper) isHeld() bool {
	holds := w.held.Load()
	return holds != nil && (*holds)()
}

// expirePause is how long to wait before the next look, and expireGrace for how long a key has to have expired.
func (w *Sweeper) expirePause() time.Duration { return w.expireWithin(expireInterval) }

func (w *Sweeper) expireGrace() time.Duration { return w.expireWithin(expireGrace) }

func (w *Sweeper) expireWithin(most time.Duration) time.Duration {
	if w.events.Wants(events.Expired) {
		return expireTold
	}
	return most
}

// expireDue goes once through all that is due, and rests after each batch.
func (w *Sweeper) expireDue() (err error) {
	worker := expireDutyCycle.Start()
	for place := engine.DuePlace(nil); w.peers.Context().Err() == nil && !w.paused() && !w.isHeld(); {
		if place, err = w.expireSome(place); err != nil || place == nil {
			return err
		}
		worker.Yield(w.peers.Context())
	}
	return nil
}

// expireSome removes a batch, and returns where the next begins; nil when there is none. A sole store forgets keys: there is nobody to tell.
// Else they go by ordinary deletes under quorums, so that replicas stay equal.
func (w *Sweeper) expireSome(place engine.DuePlace) (next engine.DuePlace, err error) {
	until := w.now().Add(-w.expireGrace()).UnixMilli()
	var due []object.Key
	if w.store.Sole() {
		var gone []object.Key
		gone, due, next, err = w.store.ForgetDue(until, place, expireBatch)
		w.Expired.Add(uint64(len(gone)))
		w.events.Ended(events.Expired, "expired", gone)
	} else if slots := w.keyspace.Assignment().Slots[w.peers.Self]; slots != nil {
		due, next, err = w.store.DueIn(slots, until, place, expireRound)
	}
	w.removeExpired(due)
	return next, err
}

// removeExpired removes those of some keys that have expired, and expired fields of others.
func (w *Sweeper) removeExpired(keys []object.Key) {
	if len(keys) == 0 {
		return
	}
	batch := make([]*coordinator.Command, len(keys))
	for i, key := range keys {
		batch[i] = KeyCommand("kindred.expire", key, coordinator.Read|coordinator.Write|coordinator.Idempotent)
	}
	w.keyspace.ExecuteHere(batch)
	for _, c := range batch {
		// What met an error is tried again on the next way through.
		if c.Err == nil && string(c.Reply) == ":1\r\n" {
			w.Expired.Add(1)
		}
	}
}
