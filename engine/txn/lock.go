package txn

import "github.com/kindredkv/kindred/engine/storage"

// LargeKeys is the number of keys above which a transaction takes too long to run in its shards.
const LargeKeys = 1024

// Large reports whether a successful run takes too long to validate, commit or repeat in its shards.
func (r *Runner) Large() bool {
	return r.access.slow || len(r.access.entries) > LargeKeys || r.access.writer.Large()
}

// LockKeys locks the keys that an optimistic run has read, so that Valid, Commit and GroupCommit.Flush need no shards.
// Other writers wait when they read such a key. pause must stop all other writers, including a previous holder.
func (r *Runner) LockKeys(pause func() (resume func())) {
	access := &r.access
	keys := make(storage.KeySet, len(access.entries))
	for _, e := range access.entries {
		keys[e.Key.Hash] = struct{}{}
	}
	resume := pause()
	defer resume()
	access.base.Committing.Lock(keys)
	access.locked = true
}

// UnlockKeys undoes LockKeys.
func (r *Runner) UnlockKeys() {
	r.access.locked = false
	r.access.base.Committing.Unlock()
}

// WithinLocks reports whether a run that was repeated after LockKeys has kept to the locked keys.
func (r *Runner) WithinLocks() bool {
	access := &r.access
	for _, e := range access.entries {
		if !access.base.Committing.Covers(&e.Key) && access.opts.Scope.PartOf(e.Key.Key).Changes != nil {
			return false
		}
	}
	return true
}

// get reads a record. A writer waits for a transaction that has locked it, and a reader while that is being applied.
// Where others would wait with it, the function is restarted instead.
func (access *Access) get(key *storage.Key) (storage.Record, error) {
	if declined := access.declineInPlace(); declined {
		return storage.Record{}, ErrRestart
	}
	access.pace()
	if lock := &access.base.Committing; lock.Covers(key) && !access.locked {
		if waits := !access.opts.ReadOnly || access.base.DB.Applying(key); waits && access.opts.MayRestart {
			return storage.Record{}, ErrRestart
		}
		if !access.opts.ReadOnly {
			lock.Wait()
		}
	}
	return access.base.DB.GetAhead(key, &access.values, &access.ahead.cold)
}
