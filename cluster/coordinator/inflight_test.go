package coordinator

import (
	"math/rand/v2"
	"slices"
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

// A callback never runs before the earlier operations have ended. While phases are left, it waits for no later one.
func TestInFlightWaitsForExactlyTheEarlierOperations(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var u InFlight
	for range 100 {
		n, called := 1+rng.IntN(2*maxPhases), 0
		phases, ended := make([]uint32, n), make([]bool, n+1)
		for i := range phases {
			phases[i] = u.Begin()
			u.AfterCurrent(func() { called++ })
		}
		for _, i := range rng.Perm(n) {
			u.End(phases[i])
			ended[i] = true
			due := slices.Index(ended, false)
			if called > due || called < min(due, maxPhases-1) || (due == n && called < n) {
				t.Fatalf("the first %d of %d operations have ended, and %d callbacks have run", due, n, called)
			}
		}
	}
}
