package throttle

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testLimit, testTarget = 1024, 50 * time.Millisecond

func newAdaptive() *Window { return NewWindow(func() int { return testLimit }, testLease, testTarget) }

func sizeOf(w *Window) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.size()
}

// load has more clients than the limit repeat work of cost 8 until the test ends.
func load(t *testing.T, w *Window, latency func() time.Duration) {
	for range testLimit / 2 {
		ticket := &Ticket{}
		enter := func() {
			if t.Context().Err() == nil && w.Enter(ticket, 8) {
				ticket.Admitted()
			}
		}
		ticket.Admitted = func() {
			time.AfterFunc(latency(), func() {
				ticket.Leave()
				enter()
			})
		}
		enter()
	}
}

// bottleneck serves work in order.
type bottleneck struct {
	mu      sync.Mutex // guards free
	free    time.Time
	service atomic.Int64 // a time.Duration
}

func (b *bottleneck) latency() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	wait := max(0, time.Until(b.free)) + time.Duration(b.service.Load())
	b.free = time.Now().Add(wait)
	return wait
}

func TestWindowsShareABottleneck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b bottleneck
		first, second := newAdaptive(), newAdaptive()
		b.service.Store(int64(200 * time.Microsecond))
		load(t, first, b.latency)
		time.Sleep(time.Second) // fake time
		if size := sizeOf(first); size != testLimit {
			t.Errorf("fast work has a window of %d", size)
		}

		b.service.Store(int64(5 * time.Millisecond)) // with full windows the latency would be 1.28 s
		load(t, second, b.latency)
		time.Sleep(10 * time.Second) // fake time
		var sums [2]int
		for range 100 {
			time.Sleep(100 * time.Millisecond) // fake time
			if latency := b.latency(); latency < testTarget/2 || latency > 6*testTarget {
				t.Fatalf("the latency is %s", latency)
			}
			sums[0], sums[1] = sums[0]+sizeOf(first), sums[1]+sizeOf(second)
		}
		if max(sums[0], sums[1]) > min(sums[0], sums[1])*3/2 {
			t.Errorf("the windows have mean sizes of %d and %d", sums[0]/100, sums[1]/100)
		}
	})
}

func TestAStuckMinorityDoesNotShrinkTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int64
		w := newAdaptive()
		load(t, w, func() time.Duration {
			if n.Add(1)%5 == 0 {
				return testLease / 2
			}
			return time.Millisecond
		})
		time.Sleep(10*time.Second + testLease/4) // fake time
		if size := sizeOf(w); size < testLimit*3/4 {
			t.Errorf("the window has %d", size)
		}
	})
}

func TestAnIdleWindowForgetsItsSize(t *testing.T) {
	for latency, want := range map[time.Duration]int{time.Millisecond: testLimit, testLease: testLimit * minShare} {
		synctest.Test(t, func(t *testing.T) {
			var all sync.WaitGroup
			w := newAdaptive()
			for range 500 {
				admitted := make(chan struct{})
				ticket := &Ticket{Admitted: func() { close(admitted) }}
				all.Go(func() {
					if !w.Enter(ticket, 8) {
						<-admitted
					}
					time.Sleep(latency / 3) // fake time
					ticket.Leave()
				})
			}
			time.Sleep(2 * latency) // fake time
			loaded := sizeOf(w)
			all.Wait()
			time.Sleep(3 * testLease) // fake time
			if idle := sizeOf(w); loaded != want || idle != testLimit*initialShare {
				t.Errorf("the size is %d at a latency of %s, and then %d", loaded, latency/3, idle)
			}
		})
	}
}
