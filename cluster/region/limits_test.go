package region_test

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/region"
)

func (s *site) setFree(node int, bytes uint64) {
	s.kill(100, node)
	s.SetFree(node, bytes)
	s.restart(node)
}

// A scan stops at the first page that a full disk refuses, and each attempt fetches that page again.
func TestScanTowardsFullDiskBacksOff(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		simulate(t, func(w *world) {
			a, b := w.linked(1), w.linked(nodes)
			w.settle()
			b.setFree(nodes-1, 1<<20)
			a.fill(2000)
			time.Sleep(time.Minute) // fake time

			before := w.net.Sent()
			time.Sleep(time.Minute) // fake time
			if sent := w.net.Sent() - before; sent > 10<<20 {
				w.t.Errorf("with %d nodes, idle regions have sent %d bytes in a minute", nodes, sent)
			}
			b.SetFree(nodes-1, 1<<40)
			w.settle()
			b.expect("DBSIZE", "2000")
		})
	}
}

// Deletes must reach a full region: it keeps expired keys until it has all writes of the others.
func TestFullRegionReceivesDeletes(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("SET old v", "OK")
		w.settle()
		b.setFree(0, 1<<20)
		a.expect("SET new v", "OK")
		time.Sleep(5 * time.Second) // fake time
		a.expect("MSET x 1 y 2; DEL old", "1")
		b.await("GET old", "nil")
		if link := b.link(a); !strings.Contains(link.Cause, "disk") {
			w.t.Errorf("the link does not name the disk: %+v", link)
		}
		if got := b.do("SESSION WAIT " + a.do("SESSION TOKEN") + " 3000"); got == "OK" {
			w.t.Error("the refused write counts as received")
		}
		b.setFree(0, 1<<40)
		b.receive(a)
		b.expect("GET new", "v")
	})
}

func TestOneFullNodeDoesNotBlockCatchingUp(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(3)
		w.settle()
		a.configure(func(s *region.Settings) { s.Backlog = 1000 })
		w.cut(a, b)
		a.fill(20_000)
		b.setFree(1, 1<<20)
		w.net.HealAll()
		b.receive(a)
		if got := b.Nodes[0].Store.Keys(nil); got != 20_000 {
			w.t.Errorf("%d keys have arrived", got)
		}
	})
}

func incompressible(n int) string {
	b := make([]byte, n/2)
	_, _ = rand.Read(b) // it never fails
	return hex.EncodeToString(b)
}

// The copy of a large key takes longer than the journal keeps the changes that follow it.
func TestBusyLargeKeyIsNotCopiedForever(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		w.delay(a, b, 200*time.Millisecond)
		a.configure(func(s *region.Settings) { s.Backlog = 64 << 10 })
		w.cut(a, b)
		for i := range 8000 {
			a.expect(fmt.Sprint("HSET large ", i, " ", strings.Repeat("x", 1000)), "1")
		}
		var stop atomic.Bool
		defer stop.Store(true)
		go func() {
			for i := 0; !stop.Load(); i++ {
				a.do(fmt.Sprint("HSET large ", i%10, " ", incompressible(10_000)))
				time.Sleep(50 * time.Millisecond) // fake time
			}
		}()
		w.net.HealAll()
		time.Sleep(2 * time.Minute) // fake time
		copied := b.Nodes[0].Stats().Copied
		time.Sleep(time.Minute) // fake time
		if later := b.Nodes[0].Stats().Copied; copied == 0 || later != copied {
			w.t.Errorf("%d copies after two minutes, and %d after three", copied, later)
		}
		stop.Store(true)
		b.receive(a)
		b.expect("HLEN large", "8000")
	})
}
