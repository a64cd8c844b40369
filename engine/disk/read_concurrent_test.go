package disk

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestOverlapCoversEachLookupOnce(t *testing.T) {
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
			go d.Overlap(c.n, func(i int) {
				waiting.Add(1)
				<-device
				counts[i].Add(1)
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
		time.Sleep(2 * deviceTime) // fake time
		if d.UsesDevice() {
			t.Error("an idle disk still misses the page cache")
		}
	})
}

// slowFile is a file without a descriptor.
type slowFile struct {
	File
	latency time.Duration
}

func (slowFile) Fd() uintptr { return vfs.InvalidFd }

func (f slowFile) ReadAt(p []byte, _ int64) (int, error) {
	time.Sleep(f.latency) // fake time
	return len(p), nil
}

func TestSlowReadsInARowCountAsAMiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Disk
		latencies := []time.Duration{slowRead, slowRead, 0, slowRead, slowRead, slowRead}
		for i, latency := range latencies {
			_, err := tableFile{slowFile{latency: latency}, &d.reads}.ReadAt(nil, 0)
			if got := d.UsesDevice(); err != nil || got != (i == len(latencies)-1) {
				t.Errorf("after read %d: %t, %v", i, got, err)
			}
		}
	})
}
