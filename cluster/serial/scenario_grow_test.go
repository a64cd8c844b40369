package serial

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// TestUndeclaredKeyScenarios runs scripts at node 3. It is no replica, so its own store has none of their keys.
func TestUndeclaredKeyScenarios(t *testing.T) {
	for name, run := range map[string]func(script){
		"a key that is found in a locked slot is read": foundInLockedSlot,
		"a repeated run may find further keys":         foundByRerun,
		"a lock that is granted again is validated":    lockLostWhileGrowing,
	} {
		runScenario(t, name, three, onlySerial, run)
	}
}

// wantResult runs a function that declares only keyA, and checks what its last run returns.
func (s script) wantResult(want string, f func(do func(step) string) string) {
	s.t.Helper()
	var got string
	var missed []object.Key
	txn := &transaction.Txn{Keys: []object.Key{keyA}}
	txn.Extend = func() { txn.Keys, missed = append(txn.Keys, missed...), nil }
	txn.Func = funcOf(func(access *engine.Access) {
		got = f(func(one step) string {
			if !slices.Contains(txn.Keys, one.key) {
				missed = append(missed, one.key)
			}
			access.NextCommand()
			return one.run(access)
		})
		if len(missed) > 0 {
			access.Refuse(transaction.ErrMissedKeys)
		}
	})
	await(func(done func(bool)) { s.service(3).RunTxn(txn, func() { done(true) }) })
	if txn.Err != nil || got != want {
		s.t.Errorf("the script returns %q, %v; want %q", got, txn.Err, want)
	}
}

func foundInLockedSlot(s script) {
	s.wantReply(leaderOfA, step{swap, padded, "y"}, "")
	s.wantResult("y", func(do func(step) string) string { return do(step{get, padded, ""}) })
}

func foundByRerun(s script) {
	s.wantReply(leaderOfA, step{swap, keyB, neighbour.Name}, "")
	s.wantReply(leaderOfA, step{swap, neighbour, "z"}, "")
	s.wantResult("z", func(do func(step) string) string {
		if name := do(step{get, keyB, ""}); name != "" {
			return do(step{get, object.Key{Name: name}, ""})
		}
		return ""
	})
}

// lockLostWhileGrowing has another leader change the declared key during the first run. The request for the key that
// was found, which is in the same slot, then gets a new lock.
func lockLostWhileGrowing(s script) {
	challenger, runs := (leaderOfA+1)%3, 0
	s.wantResult("new", func(do func(step) string) string {
		runs++
		if runs == 1 {
			s.try(challenger, s.command(challenger, step{swap, keyA, "new"}))
			s.try(leaderOfA, s.command(leaderOfA, getA)) // ends its earlier term
		}
		return do(setA) + do(step{get, padded, ""})
	})
}
