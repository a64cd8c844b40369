package coordinator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func keysOf(names string) (keys []object.Key) {
	for _, name := range names {
		keys = append(keys, object.Key{Name: string(name)})
	}
	return keys
}

func TestLocksAreGrantedInOrder(t *testing.T) {
	var table LockTable
	var came []string
	take := func(began uint64, names string, alwaysWait bool) bool {
		return table.Acquire(LockID{Began: began, Node: "n"}, keysOf(names), alwaysWait,
			func() { came = append(came, fmt.Sprint(began)) })
	}
	pass := func(names string) bool {
		return table.Pass(slices.Values(keysOf(names)), func() { came = append(came, names) })
	}
	expect := func(what string, want ...string) {
		t.Helper()
		if !slices.Equal(came, want) {
			t.Fatalf("%s: %v came, want %v", what, came, want)
		}
		came = nil
	}
	if pass("a") || table.Busy() {
		t.Fatal("a command waits for nobody")
	}
	take(5, "ab", false)
	expect("the first transaction", "5")
	if !pass("b") || !pass("bb") || pass("c") {
		t.Fatal("commands wait where there is a line, and only there")
	}
	if take(7, "bc", false) {
		t.Fatal("a younger transaction waits for an older one")
	}
	alwaysWait := func() bool {
		return table.Acquire(LockID{Began: 8, Node: "last"}, keysOf("c"), true, func() { came = append(came, "8") })
	}
	if !take(3, "bc", false) || !alwaysWait() || !take(1, "d", false) {
		t.Fatal("an older transaction, a patient one, or one on other keys was refused")
	}
	expect("on other keys", "1")
	table.Release(LockID{Began: 5, Node: "n"})
	expect("those behind it", "b", "bb", "3")
	table.ReleaseNode("m")
	expect("another node's transactions end")
	table.ReleaseNode("n")
	expect("all of the node end", "8")
	table.ReleaseNode("last")
	if table.Busy() || len(table.queues)+len(table.txns) > 0 {
		t.Fatalf("%d lines are left", len(table.queues))
	}
}

// Transactions lock keys in several tables in any order. No two hold a key at once, and all finish, because the oldest
// is never refused.
func TestNoDeadlock(t *testing.T) {
	const tables, txns = 3, 40
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		var at [tables]LockTable
		owner := map[object.Key]int{}
		granted := make([]int, txns)
		began := make([]bool, txns) // enqueued since it was last refused
		done := 0
		key := func(table int) object.Key { return object.Key{Name: fmt.Sprint(table, r.IntN(2))} }
		wants := make([][tables]object.Key, txns)
		for i := range wants {
			for table := range tables {
				wants[i][table] = key(table)
			}
		}
		id := func(i int) LockID { return LockID{Began: uint64(i), Node: "n"} }
		ended := make([]bool, txns)
		for round := 0; done < txns; round++ {
			if round > 100_000 {
				t.Fatalf("seed %d: %d of %d transactions have ended", seed, done, txns)
			}
			i := r.IntN(txns)
			switch {
			case ended[i]:
			case !began[i]:
				began[i], granted[i] = true, 0
				for _, table := range r.Perm(tables) {
					want := wants[i][table]
					came := func() {
						if other, ok := owner[want]; ok {
							t.Fatalf("seed %d: %d and %d have a key at once", seed, other, i)
						}
						owner[want] = i
						granted[i]++
					}
					if !at[table].Acquire(id(i), []object.Key{want}, false, came) {
						began[i] = false
						break
					}
				}
				if !began[i] {
					leave(&at, owner, i, id(i))
				}
			case granted[i] == tables:
				ended[i] = true
				done++
				leave(&at, owner, i, id(i))
			}
		}
	}
}

func leave(at *[3]LockTable, owner map[object.Key]int, i int, id LockID) {
	for key, by := range owner {
		if by == i {
			delete(owner, key)
		}
	}
	for table := range at {
		at[table].Release(id)
	}
}

// A batch of commands on two keys must not make a younger transaction wait for an older one. The older one may be
// waiting for the younger one at another node, and both would block until their timeout.
func TestNoWaitForAnOlderTxnBehindCommands(t *testing.T) {
	for _, batches := range [][]string{{"ab"}, {"ax", "xb"}} {
		var table LockTable
		table.Acquire(LockID{Began: 5, Node: "n"}, keysOf("a"), false, func() {})
		for _, names := range batches {
			if !table.Pass(slices.Values(keysOf(names)), func() {}) {
				t.Fatalf("commands on %s do not wait", names)
			}
		}
		if table.Acquire(LockID{Began: 7, Node: "m"}, keysOf("b"), false, func() {}) {
			t.Errorf("behind %v a younger transaction waits for an older one", batches)
		}
		if !table.Acquire(LockID{Began: 3, Node: "m"}, keysOf("b"), false, func() {}) {
			t.Errorf("behind %v the oldest transaction is refused", batches)
		}
	}
}

func TestAddKeys(t *testing.T) {
	var table LockTable
	keys, events := []object.Key{{Name: "k"}}, ""
	note := func(event string) func() { return func() { events += event } }
	old, holder, young, gone := LockID{Began: 2}, LockID{Began: 3}, LockID{Began: 4}, LockID{Began: 1}
	for _, id := range []LockID{old, holder, young, gone} {
		table.Acquire(id, nil, true, func() {})
	}
	table.Release(gone)
	if !table.AddKeys(holder, keys, note("holder ")) || !table.AddKeys(old, keys, note("old")) {
		t.Error("a transaction was refused without an older one in its way")
	}
	if table.AddKeys(young, keys, note("young ")) || table.AddKeys(gone, keys, note("gone ")) {
		t.Error("a younger or released transaction was enqueued")
	}
	table.OnRelease(holder, note("first "))
	table.OnRelease(holder, note("second "))
	for _, id := range []LockID{young, holder, old} {
		table.Release(id)
	}
	if want := "holder first second old"; events != want || table.Busy() {
		t.Errorf("%q, want %q; busy: %v", events, want, table.Busy())
	}
}
