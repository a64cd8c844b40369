package disk

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestConcurrentlyCoversEachLookupOnce(t *testing.T) {
	for _, c := range []struct {
		n, depth int
		missed   bool
	}{{0, 0, false}, {7, 1, false}, {50, 6, false}, {4096, 8, false}, {7, 7, true}, {800, maxReaders, true}} {
		synctest.Test(t, func(t *testing.T) {
			var d Disk
			if c.missed {
				d.reads.noteMiss()
			}
			var waiting atomic.Int32
			counts, device := make([]atomic.Int32, c.n), make(chan struct{})
			go d.Concurrently(c.n, func(from, to int) {
				waiting.Add(1)
				<-device
				for i := from; i < to; i++ {
					counts[i].Add(1)
				}
			})
			synctest.Wait()
			if got := int(waiting.Load()); got != c.depth {
				t.Errorf("%+v: %d reads at once", c, got)
			}
			close(device)
			synctest.Wait()
			for i := range counts {
				if got := counts[i].Load(); got != 1 {
					t.Fatalf("%+v: lookup %d ran %d times", c, i, got)
				}
			}
		})
	}
}

func TestAMissOfThePageCacheIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Disk
		d.reads.noteMiss()
		time.Sleep(2 * recentTime) // fake time
		if d.MissesPageCache() {
			t.Error("an idle disk still misses the page cache")
		}
	})
}
