package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// recovery is the result of one recovery scenario.
type recovery struct {
	name   string
	amount string // amount of work
	took   time.Duration
	target time.Duration
	moved  int64 // bytes transferred, or 0 if not measured
	ideal  int64 // minimum bytes that any method must transfer, or 0 if unknown
	// healthy and during are what clients of the other nodes observed.
	healthy, during probeResult
	lost            int
}

// measureRecoveries measures repair, hinted handoff and ring changes on clusters of three and four nodes.
func (f *fleet) measureRecoveries() (results []recovery, err error) {
	steps := []struct {
		name  string
		nodes int // cluster size required beforehand
		run   func(*testCluster) (recovery, error)
	}{
		{"anti-entropy", 3, (*testCluster).repair}, {"large values", 3, (*testCluster).large},
		{"join", 3, (*testCluster).join}, {"hints", 4, (*testCluster).hints},
		{"leave", 4, (*testCluster).leave}, {"replace", 3, (*testCluster).replace},
	}
	var w *testCluster
	defer func() { w.stop() }()
	for _, step := range steps {
		if f.only != "" && !strings.Contains("recovery "+step.name, f.only) {
			continue
		}
		if w == nil || len(w.system.processes) < step.nodes {
			w.stop()
			w, err = f.startTestCluster(step.nodes)
			if err != nil {
				return results, err
			}
		}
		r, err := step.run(w)
		if err != nil {
			return results, fmt.Errorf("%s: %w", r.name, err)
		}
		fmt.Printf("%-52s %s in %s, %d bytes of %d, %d errors, %d lost; p99 %s before, %s during\n",
			r.name, r.amount, r.took.Round(time.Millisecond),
			r.moved, r.ideal, r.during.errors, r.lost, p99s(r.healthy), p99s(r.during))
		results = append(results, r)
	}
	return results, nil
}

// scale divides n by the -part flag.
func (f *fleet) scale(n int) int { return n / f.part }

// startTestCluster starts a cluster and populates it.
func (f *fleet) startTestCluster(nodes int) (*testCluster, error) {
	f.testClusters++
	s, err := f.startNodes(f.settings.kindred, f.base+500+10*f.testClusters, nodes)
	w := &testCluster{fleet: f, system: s, keys: f.scale(1_000_000)}
	if err != nil {
		return w, err
	}
	return w, w.fill()
}

func (w *testCluster) stop() {
	if w != nil {
		w.system.stop()
	}
}

// testCluster is a cluster whose recovery is measured.
type testCluster struct {
	*fleet
	system *system
	keys   int
}

func (w *testCluster) port(node int) int { return w.system.port + node }

func (w *testCluster) client(node int) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: fmt.Sprint("127.0.0.1:", w.port(node)), MaxRetries: -1, PoolSize: probeWorkers,
		ContextTimeoutEnabled: true,
	})
}

// set writes n numbered keys with 100-byte values through the first node.
func (w *testCluster) set(prefix string, n int) error {
	c := w.client(0)
	defer c.Close()
	value := strings.Repeat("x", 100)
	for from := 0; from < n; from += 500 {
		_, err := c.Pipelined(context.Background(), func(p redis.Pipeliner) error {
			for i := from; i < min(n, from+500); i++ {
				p.Set(context.Background(), prefix+strconv.Itoa(i), value, 0)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *testCluster) fill() error { return w.set("key:", w.keys) }

// missing counts the numbered keys that do not exist when read through a node.
func (w *testCluster) missing(node int, prefix string, n int) (missing int, err error) {
	c := w.client(node)
	defer c.Close()
	for from := 0; from < n; from += 500 {
		got, err := c.Pipelined(context.Background(), func(p redis.Pipeliner) error {
			for i := from; i < min(n, from+500); i++ {
				p.Exists(context.Background(), prefix+strconv.Itoa(i))
			}
			return nil
		})
		if err != nil {
			return missing, err
		}
		for _, g := range got {
			missing += 1 - int(g.(*redis.IntCmd).Val())
		}
	}
	return missing, nil
}

// crash kills the third node. restart starts it again on its data and waits until it responds.
func (w *testCluster) crash() error { return w.system.processes[2].kill() }

func (w *testCluster) restart() error {
	dir := filepath.Join(w.dir, fmt.Sprint("kindred-", w.port(2)))
	p, err := w.launch(dir, w.port(2), w.settings.kindred, kindredArgs(w.port(2), filepath.Join(dir, "data"))...)
	w.system.processes[2] = p
	return err
}

// watch probes the first two nodes while f runs.
func (w *testCluster) watch(f func() error) (probeResult, error) {
	clients := []*redis.Client{w.client(0), w.client(1)}
	defer clients[0].Close()
	defer clients[1].Close()
	p := &probe{client: func(worker int) redis.Cmdable { return clients[worker%2] }, failed: func() {}}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		p.run(ctx)
		close(done)
	}()
	err := f()
	cancel()
	<-done
	return p.result(), err
}

// healthy probes the undisturbed cluster for about as long as a recovery takes. Garbage collections and compactions
// come every ten seconds or so and determine the p99, so both measurements must include them.
func (w *testCluster) healthy() (probeResult, error) {
	return w.watch(func() error {
		time.Sleep(time.Duration(w.scale(20_000)) * time.Millisecond)
		return nil
	})
}

// settle returns roughly how long compactions continue after a write load.
func (w *testCluster) settle() time.Duration { return time.Duration(w.scale(5000)) * time.Millisecond }

// await waits until a condition holds, and returns the time waited.
func await(limit time.Duration, holds func() (bool, error)) (time.Duration, error) {
	began := time.Now()
	for {
		ok, err := holds()
		if err != nil || ok {
			return time.Since(began), err
		}
		if time.Since(began) > limit {
			return limit, errors.New("timed out")
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// text returns a field of a node's INFO.
func (w *testCluster) text(field string, node int) (string, error) {
	c := w.client(node)
	defer c.Close()
	text, err := c.Info(context.Background(), "kindred").Result()
	if err != nil {
		return "", err
	}
	_, rest, found := strings.Cut(text, "\n"+field+":")
	if !found {
		return "", fmt.Errorf("INFO has no %s", field)
	}
	value, _, _ := strings.Cut(rest, "\r")
	return value, nil
}

// info sums a numeric INFO field over nodes.
func (w *testCluster) info(field string, nodes ...int) (sum int64, err error) {
	for _, node := range nodes {
		value, err := w.text(field, node)
		if err != nil {
			return 0, err
		}
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// hints writes while one of four nodes is down, then measures hinted handoff. With three nodes there would be no
// fallback to keep hints.
func (w *testCluster) hints() (r recovery, err error) {
	n := w.scale(140_000) // with N=3 of four nodes, three quarters of the writes leave a hint
	r = recovery{name: "hinted handoff to a restarted node", target: 20 * time.Second}
	r.healthy, err = w.healthy()
	if err != nil {
		return r, err
	}
	if err := w.crash(); err != nil {
		return r, err
	}
	if err := w.set("hinted:", n); err != nil {
		return r, err
	}
	kept, err := w.info("hints", 0, 1, 3)
	if err == nil && kept < int64(n)/2 {
		err = fmt.Errorf("only %d hints are kept", kept)
	}
	if err != nil {
		return r, err
	}
	r.amount = fmt.Sprintf("%d hints", kept)
	time.Sleep(w.settle()) // keep the compactions of these writes out of the measurement
	if err := w.restart(); err != nil {
		return r, err
	}
	r.during, err = w.watch(func() error {
		r.took, err = await(2*time.Minute, func() (bool, error) {
			left, err := w.info("hints", 0, 1, 3)
			return left == 0, err
		})
		return err
	})
	if err == nil {
		r.lost, err = w.missing(2, "hinted:", n)
	}
	return r, err
}

// repair makes keys diverge on one of three nodes, where no hints are kept, and waits until anti-entropy has repaired
// them.
func (w *testCluster) repair() (r recovery, err error) {
	const differing = 100
	r = recovery{
		name: "anti-entropy repairs divergent keys", amount: fmt.Sprintf("%d of %d keys", differing, w.keys),
		target: 10 * time.Second,
	}
	if err := w.crash(); err != nil {
		return r, err
	}
	if err := w.set("repaired:", differing); err != nil {
		return r, err
	}
	before, err := w.info("repair_bytes", 0, 1)
	if err != nil {
		return r, err
	}
	if err := w.restart(); err != nil {
		return r, err
	}
	r.took, err = await(2*time.Minute, func() (bool, error) { return w.equal("repaired:", differing) })
	if err != nil {
		return r, err
	}
	after, err := w.info("repair_bytes", 0, 1)
	if err != nil {
		return r, err
	}
	own, err := w.info("repair_bytes", 2)
	r.moved = after - before + own
	return r, err
}

// equal reports whether all primaries agree on the numbered keys.
func (w *testCluster) equal(prefix string, n int) (bool, error) {
	c := w.client(0)
	defer c.Close()
	for i := range n {
		where, err := c.Do(context.Background(), "RING", "WHERE", prefix+strconv.Itoa(i)).Result()
		if err != nil {
			return false, err
		}
		fields, ok := where.(map[any]any)
		if !ok {
			return false, fmt.Errorf("RING WHERE answers %v", where)
		}
		if fields["equal"] != true {
			return false, nil
		}
	}
	return true, nil
}
