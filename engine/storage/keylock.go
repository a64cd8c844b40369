package storage

import "sync/atomic"

// KeySet is a set of keys by Key.Hash. A collision only makes somebody wait needlessly.
type KeySet map[uint64]struct{}

// KeyLock locks the keys of one large commit at a time. While it is free, a check costs one atomic load. The zero value
// is free.
type KeyLock struct{ held atomic.Pointer[lockedKeys] }

type lockedKeys struct {
	keys     KeySet
	unlocked chan struct{}
}

// Lock locks keys, which must not change afterwards. The caller ensures that the lock is free.
func (l *KeyLock) Lock(keys KeySet) { l.held.Store(&lockedKeys{keys, make(chan struct{})}) }

// Unlock frees the lock.
func (l *KeyLock) Unlock() { close(l.held.Swap(nil).unlocked) }

// Held reports whether any keys are locked.
func (l *KeyLock) Held() bool { return l.held.Load() != nil }

// Covers reports whether a key is locked.
func (l *KeyLock) Covers(key *Key) (locked bool) {
	if held := l.held.Load(); held != nil {
		_, locked = held.keys[key.Hash]
	}
	return locked
}

// Wait blocks until the current holder, if there is one, unlocks.
func (l *KeyLock) Wait() {
	if held := l.held.Load(); held != nil {
		<-held.unlocked
	}
}
