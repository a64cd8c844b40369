package region_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Each test loses a write on the journal's path in another way.

func TestJournalOfADeadNode(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		w.cut(a, b)
		a.expect("SET k v", "OK")
		a.kill(0, a.coordinator("k"))
		w.net.HealAll()
		b.receive(a)
		b.expect("GET k", "v")
		a.expect("QUORUM REGIONS 2 -- SET k w", "OK")
	})
}

func TestWriteThatOnlyHintsHave(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(5, func(c *clustertest.Config) { c.HintRate = 0 }), w.linked(1)
		a.configure(func(s *region.Settings) { s.Backlog = 0 })
		primaries := a.primaries("k")
		a.kill(100, primaries...)
		a.await("SET k v", "OK")
		a.restart(primaries...)
		w.settle()
		b.expect("GET k", "v")
	})
}

func TestReplicasThatWereCutOff(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(3, func(c *clustertest.Config) { c.RepairRate = 0 })
		away := slices.MaxFunc(b.Nodes, func(x, y *clustertest.Node) int { return cmp.Compare(x.ID, y.ID) })
		w.net.Partition(memnet.Reset, []string{away.Host}, append(a.hosts(), b.hosts()...))
		a.expect("SET k v", "OK")
		time.Sleep(15 * time.Second) // fake time
		w.net.HealAll()
		w.settle()
		if away.Store.Keys(nil) != 1 {
			w.t.Error("the write counts as complete, but a primary lacks it")
		}
	})
}

func TestPowerFailureAfterShipping(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1, func(c *clustertest.Config) { c.Sync = engine.SyncNever }), w.linked(1)
		for i, lost := 1, false; !lost; i++ {
			if i > 10 {
				w.t.Fatal("no power failure has lost a write")
			}
			a.expect("INCR n", fmt.Sprint(i))
			b.await("GET n", fmt.Sprint(i))
			a.kill(0, 0)
			a.restart(0)
			lost = a.do("GET n") != fmt.Sprint(i)
			a.await("GET n", fmt.Sprint(i))
			w.settle()
		}
	})
}

func TestSevenDaysAway(t *testing.T) {
	simulate(t, func(w *world) {
		const keys = 10_000
		a := w.start(3)
		a.fill(keys)
		time.Sleep(20 * time.Second) // fake time
		b := w.linked(1)
		full := b.link(a).Bytes
		b.kill(100, 0)
		a.fill(keys / 100)
		a.expect("DEL k5000", "1")
		time.Sleep(20 * time.Second) // fake time
		a.kill(100, 0, 1, 2)
		time.Sleep(7 * 24 * time.Hour) // fake time
		a.restart(0, 1, 2)
		time.Sleep(20 * time.Second) // fake time
		b.restart(0)
		w.settle()
		b.expect("GET k7", a.do("GET k7"))
		for _, s := range w.sites {
			s.expect("DBSIZE", fmt.Sprint(keys-1))
		}
		moved := b.link(a).Bytes + a.link(b).Bytes
		w.t.Logf("%d bytes moved; a full copy has %d", moved, full)
		if moved > full/5 {
			w.t.Errorf("%d bytes moved; a full copy has %d", moved, full)
		}
	})
}

func TestRingsChangeUnderLoad(t *testing.T) {
	for _, cut := range []bool{false, true} {
		simulate(t, func(w *world) {
			a, b := w.linked(3), w.linked(3)
			l := &ledger{}
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			for i, s := range w.sites {
				s.Reserve()
				clients.Go(func() {
					for rng := rand.New(rand.NewPCG(uint64(i), 0)); throttle.Sleep(ctx, 100*time.Millisecond) == nil; {
						l.step(s, 0, rng)
					}
				})
			}
			if cut {
				w.cut(a, b)
			}
			for _, s := range w.sites {
				stable := func(nodes int) func() bool {
					table := s.Nodes[0].Ring
					return func() bool { return len(table().Nodes()) == nodes && !table().Changing() }
				}
				s.restart(3)
				s.Await("joined", stable(4))
				s.kill(0, 1)
				s.Wipe(1)
				s.restart(1)
				s.Await("bootstrapped", func() bool { return s.Nodes[1].Ready() == nil })
				s.await("RING STAGE LEAVE "+string(s.Nodes[2].ID)+"; RING COMMIT", "OK")
				s.Await("left", stable(3))
			}
			stop()
			clients.Wait()
			w.net.HealAll()
			w.settle()
			l.check(a)
			l.check(b)
		})
	}
}
