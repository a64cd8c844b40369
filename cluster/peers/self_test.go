package peers

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// waitFor is a txn function that occupies its shard until the channel is closed.
type waitFor chan struct{}

func (w waitFor) Run(*engine.Access) { <-w }

func TestAJournalThatEndsDuringAJoinDoesNotMakeTheStoreStandalone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := engine.DefaultOptions()
		o.Dir, o.Logger = "", slog.New(slog.DiscardHandler)
		store, err := engine.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		self := membership.Record{ID: "a", State: ring.Member, Weight: 1, Vnodes: 1, Replicas: 3}
		p := New(Options{Self: self.ID, Store: store, Now: time.Now, Logger: o.Logger}, self)
		p.Start(&membership.Membership{})
		p.SetJournaled(false)
		if !store.Standalone() {
			t.Fatal("the store of a single node is not standalone")
		}

		write := make(waitFor)
		go store.Run(&engine.Task{Func: write})
		synctest.Wait()
		go p.Changed([]membership.Record{self, {ID: "b", State: ring.Joining, Weight: 1}}, nil)
		synctest.Wait() // for that write
		p.SetJournaled(false)
		close(write)
		synctest.Wait()
		if store.Standalone() {
			t.Error("the store is standalone, though a node joins")
		}
	})
}
