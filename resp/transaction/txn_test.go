package transaction

import (
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A step that finds more keys in each run ends, however fast it is. A step that takes long for a run is not taken for
// such.
func TestAStepMayTakeLongToFindItsKeys(t *testing.T) {
	a := &stepping{began: time.Now().Add(-2 * longestSearch)}
	a.step.Err = errMoreKeys
	for run := 1; run < fewestRuns; run++ {
		if err, again := a.outcome(); err != nil || !again {
			t.Fatalf("run %d: %v, %t", run, err, again)
		}
	}
	if err, again := a.outcome(); !errors.Is(err, errRestless) || again {
		t.Errorf("%v, %t", err, again)
	}
}

func TestAStepNotesEachKeyOnce(t *testing.T) {
	key := func(i int) object.Key { return object.Key{Name: string(rune('a' + i))} }
	s := Txn{has: func(k object.Key) bool { return k == key(0) }}
	for i := range 6 * manyKeys {
		s.Note(key(i % (2 * manyKeys)))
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

func TestTheAnswersOfAStepAreBounded(t *testing.T) {
	reply := make([]byte, mostAnswered/16)
	s := Txn{Access: &engine.Access{}, session: &frontend.Session{}, scripting: &scripting{}}
	for i := range 17 {
		if _, ok := s.answerTo("ask", func(*Txn) answer { return answer{reply: reply} }); ok != (i < 16) {
			t.Fatalf("question %d is answered: %t", i, ok)
		}
	}
	if err := s.Access.Refused(); !errors.Is(err, errAsksMuch) || !s.ended {
		t.Errorf("the step is refused for %v, and has ended: %t", err, s.ended)
	}
}
