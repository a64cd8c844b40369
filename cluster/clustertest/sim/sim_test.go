package sim

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
)

var (
	seeds   = flag.Uint64("seeds", 0, "number of seeds to run; 0 runs a few short ones")
	first   = flag.Uint64("first", 1, "the first seed")
	workers = flag.Int("workers", 2, "how many processes TestSeeds runs at a time")
	one     = flag.String("seed", "", "the seed that TestSeed runs")
	short   = flag.Bool("brief", false, "use short runs, as make test does")
	serial  = flag.Bool("serial", false, "simulate serial keys")
	healthy = flag.Bool("healthy", false, "simulate a cluster without faults, as TestHealthy does")
	verbose = flag.Bool("tell", false, "print each fault as it is injected")
	once    = flag.Bool("once", true, "check that each command takes effect once, even when processes are paused")
)

// shortSeeds is how many seeds a plain go test runs, and soakSeeds how many `make soak` runs.
const shortSeeds, soakSeeds = 20, 100

// TestSeeds runs each simulation in a separate process, by running this binary again.
func TestSeeds(t *testing.T) {
	n, brief := *seeds, false
	if n == 0 {
		n, brief = shortSeeds, true
		switch {
		case testkit.Soak:
			n = soakSeeds
		case testing.Short():
			n = 4 // also for the race detector, which takes several times as long
		}
	}
	next := make(chan uint64)
	var failed []uint64
	var delivered bool
	var mu sync.Mutex // guards failed, delivered and the output
	var running sync.WaitGroup
	for range *workers {
		running.Go(func() {
			for seed := range next {
				out, err := runSeed(seed, brief || *short)
				mu.Lock()
				delivered = delivered || bytes.Contains(out, []byte(deliveriesLine))
				if err != nil {
					failed = append(failed, seed)
					t.Errorf("seed %d: %v\n%s", seed, err, out)
				} else if !brief {
					fmt.Printf("%s", out)
				}
				mu.Unlock()
			}
		})
	}
	for i := range n {
		next <- *first + i
	}
	close(next)
	running.Wait()
	if brief && !delivered {
		t.Error("XREADGROUP has delivered nothing in any seed")
	}
	for _, seed := range failed {
		t.Logf("seed %d failed; to repeat it: %s", seed, again(seed, brief || *short))
	}
	if len(failed) == 0 && !brief {
		fmt.Printf("all %d seeds from %d on passed\n", n, *first)
	}
}

func again(seed uint64, brief bool) string {
	command := fmt.Sprintf("go test ./cluster/clustertest/sim -run TestSeed$ -seed=%d -tell -count=1 -v", seed)
	if brief {
		command += " -brief"
	}
	return command
}

// seedLimit is the real time after which a seed is considered hung.
const seedLimit = 20 * time.Minute

// runSeed runs a seed in a separate process. A single processor makes goroutine scheduling as repeatable as possible.
// The process lives for only a second or two, so it trades memory for less garbage collection.
func runSeed(seed uint64, brief bool, env ...string) ([]byte, error) {
	args := []string{"-seed=" + strconv.FormatUint(seed, 10)}
	if brief {
		args = append(args, "-brief")
	}
	return runInSubprocess("TestSeed", args, env...)
}

// runInSubprocess runs a test in a separate process.
func runInSubprocess(test string, args []string, env ...string) ([]byte, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args = append([]string{"-test.run=^" + test + "$", "-test.count=1", "-test.timeout=" + seedLimit.String()}, args...)
	if *verbose {
		args = append(args, "-tell")
	}
	cmd := exec.Command(exe, args...)
	cmd.Env = append(append(os.Environ(), "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1", "GOGC=400"), env...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err = cmd.Run()
	return out.Bytes(), err
}

// TestSeed runs the seed given by -seed. It exits the process, because crashed nodes are not cleaned up.
func TestSeed(t *testing.T) {
	if *one == "" {
		t.Skip("it runs only with -seed, as a subprocess of other tests or to repeat a failure")
	}
	seed, err := strconv.ParseUint(*one, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	size := fullRun
	if *short {
		size = shortRun
	}
	p, simulate := drawPlan(seed, size), (*harness).simulate
	if *serial {
		p, simulate = drawSerialPlan(seed, size), (*harness).simulateSerial
	}
	if *healthy {
		p, simulate = drawHealthyPlan(seed, size), (*harness).simulateSerial
	}
	shape(p)
	fmt.Print(p)
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, p, *verbose)
		broken := simulate(w)
		code := 0
		if len(broken) > 0 {
			code = 1
		}
		fmt.Printf("  took %s\n", w.now().Round(time.Millisecond))
		os.Exit(code)
	})
}
