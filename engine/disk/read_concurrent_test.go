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
				d.reads.noteMiss(time.Second)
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

func TestTheDeviceIsInUseWhileReadsWaitMuchForIt(t *testing.T) {
	for _, c := range []struct {
		name           string
		wait, interval time.Duration
		want           bool
	}{
		{"stray misses on an SSD", 200 * time.Microsecond, 10 * time.Millisecond, false},
		{"many on an SSD", 200 * time.Microsecond, time.Millisecond, true},
		{"many that were started in time", 0, time.Millisecond, true},
		{"rare ones on a network disk", time.Millisecond, 100 * time.Millisecond, false},
		{"some on a network disk", time.Millisecond, 10 * time.Millisecond, true},
		{"rare ones on a hard disk", 10 * time.Millisecond, 40 * time.Millisecond, true},
		{"a disk that hangs", time.Minute, 40 * time.Millisecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d Disk
			for i := range 100 {
				d.reads.noteMiss(c.wait)
				time.Sleep(c.interval) // fake time
				if got := d.UsesDevice(); got != c.want && (got || i > 20) {
					t.Fatalf("%s: %t after %d misses", c.name, got, i+1)
				}
			}
			time.Sleep(deviceTime) // fake time
			if d.UsesDevice() {
				t.Errorf("%s: an idle device is still in use", c.name)
			}
		})
	}
}

func TestWaitsEndWhenTheClockIsSetBack(t *testing.T) {
	now := time.Now()
	if got := level(now.Add(time.Hour).UnixNano(), now); got != 0 {
		t.Errorf("the level is %v", got)
	}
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
		const slow = 2 * time.Millisecond
		latencies := []time.Duration{slow, slow, slowRead - 1, slow, slow, slow}
		for i, latency := range latencies {
			_, err := tableFile{slowFile{latency: latency}, &d.reads}.ReadAt(nil, 0)
			if got := d.UsesDevice(); err != nil || got != (i == len(latencies)-1) {
				t.Errorf("after read %d: %t, %v", i, got, err)
			}
		}
	})
}
