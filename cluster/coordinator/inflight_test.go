package coordinator

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
)

// A waiter is called when the earlier operations have ended, whatever begins meanwhile.
func TestInFlightWaitsForEarlierOperations(t *testing.T) {
	var u InFlight
	var called []string
	wait := func(name string) { u.AfterCurrent(func() { called = append(called, name) }) }
	wait("nothing")
	if len(called) != 1 {
		t.Fatalf("nothing was under way, and %q were called", called)
	}
	first := u.Begin()
	wait("first")
	second := u.Begin()
	wait("second")
	if len(called) != 1 {
		t.Fatalf("two are under way, and %q were called", called)
	}
	u.End(first)
	if len(called) != 2 || called[1] != "first" {
		t.Fatalf("the first is over, and %q were called", called)
	}
	third := u.Begin()
	u.End(second)
	if len(called) != 3 || called[2] != "second" {
		t.Fatalf("the second is over, and %q were called", called)
	}
	u.End(third)
}

// Every waiter is called, and none too early, however many operations begin and end concurrently.
func TestInFlightConcurrently(t *testing.T) {
	var u InFlight
	var began, ended [4]atomic.Int64
	var waiting, all sync.WaitGroup
	for i := range began {
		all.Go(func() {
			r := rand.New(rand.NewPCG(1, uint64(i)))
			for range 5000 {
				phase := u.Begin()
				began[i].Add(1)
				if r.IntN(10) == 0 {
					var before [4]int64
					for j := range began {
						if j != i { // its own is under way yet
							before[j] = began[j].Load()
						}
					}
					waiting.Add(1)
					u.AfterCurrent(func() {
						for j := range ended {
							if got := ended[j].Load(); got < before[j] {
								t.Errorf("%d of %d were over", got, before[j])
							}
						}
						waiting.Done()
					})
				}
				ended[i].Add(1)
				u.End(phase)
			}
		})
	}
	all.Wait()
	waiting.Wait()
}
