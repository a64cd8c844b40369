package console

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"
)

// User is a user that has logged in.
type User struct {
	Name string
	// Open means that no password was needed.
	Open bool
	// Proof is a fingerprint of the credentials, by which the Backend detects a password change.
	Proof [sha256.Size]byte
}

const (
	// sessionIdle is the idle timeout of a session, and sessionLife its maximum age.
	sessionIdle = 15 * time.Minute
	sessionLife = 12 * time.Hour
	// maxSessions limits memory. Beyond it, the least recently used session is evicted.
	maxSessions = 1000
)

// sessions are kept in memory, keyed by the hash of the browser's token.
type sessions struct {
	now func() time.Time

	mu  sync.Mutex // guards all
	all map[[sha256.Size]byte]*session
}

type session struct {
	user        User
	begun, used time.Time
}

func newSessions(now func() time.Time) *sessions {
	return &sessions{now: now, all: map[[sha256.Size]byte]*session{}}
}

// begin returns the token of a new session.
func (s *sessions) begin(u User) string {
	var random [32]byte
	_, _ = rand.Read(random[:]) // it never fails
	token := hex.EncodeToString(random[:])
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	oldest, since := [sha256.Size]byte{}, now
	for id, one := range s.all {
		if one.expired(now) {
			delete(s.all, id)
		} else if !one.used.After(since) {
			oldest, since = id, one.used
		}
	}
	if len(s.all) >= maxSessions {
		delete(s.all, oldest)
	}
	s.all[sha256.Sum256([]byte(token))] = &session{u, now, now}
	return token
}

func (s *session) expired(now time.Time) bool {
	return now.Sub(s.used) > sessionIdle || now.Sub(s.begun) > sessionLife
}

// find returns the user of a token, and refreshes the session's idle timeout.
func (s *sessions) find(token string) (User, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := sha256.Sum256([]byte(token))
	one := s.all[id]
	if one == nil {
		return User{}, false
	}
	now := s.now()
	if one.expired(now) {
		delete(s.all, id)
		return User{}, false
	}
	one.used = now
	return one.user, true
}

func (s *sessions) end(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, sha256.Sum256([]byte(token)))
}
