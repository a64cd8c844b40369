package region_test

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

func TestTombstonesWaitForAllRegions(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		a.expect("HSET k deleted 1; SET gone 1", "OK")
		b.receive(a)
		w.cut(a, b)
		a.configure(func(s *region.Settings) { s.Backlog = 0 })
		a.expect("DEL k gone", "2")
		time.Sleep(20 * time.Second) // fake time
		b.expect("HSET k kept 1", "1")
		w.net.HealAll()
		w.settle()
		a.Await("reaped", func() bool { return a.tombstones()+b.tombstones() == 0 })
		for _, s := range w.sites {
			s.expect("HKEYS k", "[kept]")
			s.expect("DBSIZE", "1")
		}
	})
}

func TestOldMessagesAreFenced(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("SET k v", "OK")
		_, records, err := a.Nodes[0].Regions().ReadJournal(1)
		if err != nil || len(records) != 1 {
			w.t.Fatalf("the journal has %v: %v", records, err)
		}
		a.expect("DEL k", "1")
		b.receive(a)
		a.Await("reaped", func() bool { return b.tombstones() == 0 })
		if err := b.Nodes[0].Regions().MergeFrom("a", records); err == nil {
			w.t.Error("a gateway that was paused has delivered its batch")
		}
		b.expect("GET k", "nil")
	})
}

func TestExtensionBeatsExpiry(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("REGION PLACE cache LOCAL; SET cache v EX 5; SET session v EX 5; SET over v EX 5", "OK")
		a.expect("HSET h f 1 g 1; HEXPIRE h 5 FIELDS 1 f", "[1]")
		b.receive(a)
		w.cut(a, b)
		b.expect("EXPIRE session 1000; HEXPIRE h 1000 FIELDS 1 f", "[1]")
		time.Sleep(time.Minute) // fake time
		a.expect("GET session", "nil")
		a.expect("DBSIZE", "3")
		w.net.HealAll()
		w.settle()
		for _, s := range w.sites {
			s.await("DBSIZE", "2")
			s.expect("MULTI; GET session; HGET h f; EXEC", "[v 1]")
		}
	})
}

func TestContextsAreNotPruned(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("SET k old", "OK")
		b.receive(a)
		b.kill(100, 0)
		for range causal.PruneAbove + 2*int(object.PrunePeriod/time.Hour) { // each run of a node is another actor
			a.kill(100, 0)
			time.Sleep(time.Hour) // fake time
			a.restart(0)
			a.expect("SET k new", "OK")
		}
		a.expect("DEL k", "1")
		b.restart(0)
		b.receive(a)
		b.expect("GET k", "nil")
	})
}

func TestNewKeyInheritsNothingFromAReapedOne(t *testing.T) {
	for _, c := range []struct{ create, concurrent, check, want string }{
		{"RPUSH k v", "EXPIRE k 600", "TTL k", "-1"},
		{"INCR k", "EXPIRE k 600", "TTL k", "-1"},
		{"XADD k 1-1 f v", "XGROUP CREATE k g 0", "XINFO GROUPS k", "[]"},
	} {
		t.Run(c.create, func(t *testing.T) {
			simulate(t, func(w *world) {
				a, b := w.linked(1), w.linked(1)
				a.expect(c.create+"; EXISTS k", "1")
				b.receive(a)
				b.Nodes[0].RepairPause(true) // so that only a reaps
				w.cut(a, b)
				a.expect("DEL k", "1")
				b.expect(c.concurrent+"; EXISTS k", "1")
				w.net.HealAll()
				w.settle()
				a.Await("reaped", func() bool { return a.tombstones() == 0 })
				a.expect(c.create+"; EXISTS k", "1")
				b.receive(a)
				for _, s := range w.sites {
					s.expect(c.check, c.want)
				}
			})
		})
	}
}
