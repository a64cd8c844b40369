package transaction

import (
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A transaction that finds new keys in every run fails eventually, but not merely because its runs are slow.
func TestKeySearchTimeout(t *testing.T) {
	a := &runner{began: time.Now().Add(-2 * keySearchTimeout)}
	a.txn.Err = errMoreKeys
	for run := 1; run < minRuns; run++ {
		if err, again := a.outcome(); err != nil || !again {
			t.Fatalf("run %d: %v, %t", run, err, again)
		}
	}
	if err, again := a.outcome(); !errors.Is(err, errUnstableKeys) || again {
		t.Errorf("%v, %t", err, again)
	}
}

func TestMissedKeysAreDeduplicated(t *testing.T) {
	key := func(i int) object.Key { return object.Key{Name: string(rune('a' + i))} }
	s := Txn{Access: &engine.Access{}, has: func(k object.Key) bool { return k == key(0) }}
	for i := range 6 * manyKeys {
		s.UseKey(key(i % (2 * manyKeys)))
	}
	if len(s.missed) != 2*manyKeys-1 {
		t.Errorf("%d keys", len(s.missed))
	}
	for i, k := range s.missed {
		if k != key(i+1) {
			t.Errorf("key %d is %q", i, k.Name)
		}
	}
}

func TestQueryCacheIsBounded(t *testing.T) {
	reply := make([]byte, maxCachedBytes/16)
	s := Txn{Access: &engine.Access{}, session: &frontend.Session{}, scripting: &scripting{}}
	for i := range 17 {
		if _, ok := s.cachedQuery("ask", func(*Txn) queryResult { return queryResult{reply: reply} }); ok != (i < 16) {
			t.Fatalf("query %d succeeded: %t", i, ok)
		}
	}
	if err := s.Access.Refused(); !errors.Is(err, errQueriesTooLarge) || !s.ended {
		t.Errorf("the transaction is refused for %v, and has ended: %t", err, s.ended)
	}
}
