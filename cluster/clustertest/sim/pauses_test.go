package sim

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// shortPauses is how many seeds a plain go test runs, and together is how many share a process.
	shortPauses = 20
	together    = 20
	// pausesLimit is the real time after which such a process is considered hung.
	pausesLimit = 5 * time.Minute
)

// TestPauses runs small simulations whose processes pause in the middle of commands. Several seeds share a process,
// which makes them cheap.
func TestPauses(t *testing.T) {
	if !*once {
		t.Skip("without -once nobody asks that commands take effect once")
	}
	n := *seeds
	if n == 0 {
		n = shortPauses
	}
	next := make(chan uint64)
	var failed []string
	var mu sync.Mutex // guards failed and the output
	var running sync.WaitGroup
	for range *workers {
		running.Go(func() {
			for from := range next {
				out, err := runPauses(from, min(together, *first+n-from))
				mu.Lock()
				for line := range strings.Lines(string(out)) {
					if seed, ok := strings.CutPrefix(line, failedSeed); ok {
						failed = append(failed, strings.TrimSpace(seed))
					}
				}
				if err != nil {
					t.Errorf("of the seeds from %d on: %v\n%s", from, err, out)
				}
				mu.Unlock()
			}
		})
	}
	for from := *first; from < *first+n; from += together {
		next <- from
	}
	close(next)
	running.Wait()
	if !t.Failed() {
		t.Logf("all %d seeds from %d on passed", n, *first)
	}
	if len(failed) > 0 {
		t.Logf("%d of %d seeds failed: %s", len(failed), n, strings.Join(failed, " "))
		t.Logf("to repeat one: go test ./cluster/clustertest/sim -run 'TestPause$' -once -first=%s -count=1 -v",
			failed[0])
	}
}

// runPauses runs a range of seeds in a separate process.
func runPauses(from, n uint64, env ...string) ([]byte, error) {
	return runInSubprocess("TestPause", []string{
		"-first=" + strconv.FormatUint(from, 10), "-seeds=" + strconv.FormatUint(n, 10),
		"-once", "-test.timeout=" + pausesLimit.String(),
	}, env...)
}

// failedSeed is the prefix of the output line that reports a failed seed.
const failedSeed = "failed: seed "

// TestPause runs the given seeds in this process.
func TestPause(t *testing.T) {
	if !*once || *first == 0 {
		t.Skip("-once=false or -first 0 leaves no seed to run")
	}
	for seed := *first; seed < *first+max(1, *seeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulatePauses(t, drawPauses(seed)) })
	}
}

// TestWithoutPauses compares the model with Kindred when there are no faults.
func TestWithoutPauses(t *testing.T) {
	for seed := range uint64(5) {
		p := drawPauses(seed)
		for i := range p.rounds {
			p.rounds[i].stops = nil
		}
		simulatePauses(t, p)
	}
}

func simulatePauses(t *testing.T, p *pausePlan) {
	synctest.Test(t, func(t *testing.T) {
		w := newPauseHarness(t, p)
		wrong := w.simulate()
		if *verbose {
			fmt.Printf("%s  %s\n", p, w.tally())
		}
		if len(wrong) > 0 {
			fmt.Printf("%s%d\n", failedSeed, p.seed)
			t.Errorf("%s  %s: %d scripts are wrong, the first:\n  BROKEN %s", p, w.tally(), len(wrong), wrong[0])
		}
		w.c.Close()
	})
}
