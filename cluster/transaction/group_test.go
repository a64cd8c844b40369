package transaction

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

func txnOn(keys string) *Txn {
	s := &Txn{}
	for _, name := range keys {
		s.Keys = append(s.Keys, object.Key{Name: string(name)})
	}
	return s
}

// A group takes the transactions that need only its keys, have the same options, and are still waiting.
func TestGroups(t *testing.T) {
	var c groups
	reads, other, by := txnOn("ba"), txnOn("a"), txnOn("a")
	reads.ReadOnly, other.Quorum, by.By = true, ring.Quorum{W: 3}, 7
	gone := txnOn("c")
	joined := map[*Txn]*waiting{}
	for _, s := range []*Txn{txnOn("ab"), txnOn("ad"), reads, other, by, gone, txnOn("c")} {
		joined[s] = c.join(s)
	}
	if !c.leave(joined[gone]) {
		t.Fatal("a transaction that nobody has taken cannot leave")
	}
	if c.join(txnOn("")) != nil {
		t.Error("a transaction without keys joins a group")
	}
	onlyReads := txnOn("abc")
	onlyReads.ReadOnly = true
	if members := c.take(onlyReads); len(members) != 1 || members[0].txn != reads {
		t.Errorf("a transaction that only reads takes %d along", len(members))
	}
	members := c.take(txnOn("abc"))
	var keys []string
	for _, w := range members {
		names := ""
		for _, key := range w.txn.Keys {
			names += key.Name
		}
		keys = append(keys, names)
		if c.leave(w) {
			t.Errorf("%s has been taken along, and leaves", names)
		}
	}
	if !slices.Equal(keys, []string{"ab", "c"}) {
		t.Errorf("takes %q along", keys)
	}
	if members := c.take(txnOn("abc")); len(members) > 0 {
		t.Errorf("%d are taken twice", len(members))
	}
}

// Members of a group share its outcome, and run separately if nothing was done.
func TestOutcomeInGroup(t *testing.T) {
	refused := errors.New("refused")
	for _, err := range []error{nil, coordinator.ErrNoQuorum, coordinator.ErrIndeterminate, refused} {
		var c groups
		happened := 0
		s := txnOn("a")
		s.OnCommit = func() { happened++ }
		w := c.join(s)
		owner := txnOn("a")
		members := c.take(owner)
		owner.Err = err
		ran := notify(members, owner)
		granted := make(chan struct{})
		close(granted) // the locks are granted when the group is done
		got, outcome := c.wait(w, granted, time.Now().Add(time.Hour))
		if ran != (err != refused) || got != ran || (ran && outcome != err) || happened == 1 != ran {
			t.Errorf("%v: ran %t, notified %t with %v, happened %d times", err, ran, got, outcome, happened)
		}
	}
}
