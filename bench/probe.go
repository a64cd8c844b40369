package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// probe is a light, steady load that detects pauses. Each worker alternately writes and reads its own keys, and retries
// a failed command until it succeeds.
type probe struct {
	// client returns the client that a worker uses.
	client func(worker int) redis.Cmdable
	// failed is called after each command that failed.
	failed func()

	mu      sync.Mutex // guards the fields below
	reads   []time.Duration
	writes  []time.Duration
	errors  int
	example error
	stale   int // reads that missed the last acknowledged write
}

const (
	probeWorkers = 48
	probeKeys    = 6 // per worker
	probePause   = 20 * time.Millisecond
	// probeGiveUp is how long a command is retried.
	probeGiveUp = 40 * time.Second
)

// run runs the workers until ctx ends and their current commands have finished.
func (p *probe) run(ctx context.Context) {
	var workers sync.WaitGroup
	for w := range probeWorkers {
		workers.Go(func() { p.work(ctx, w) })
	}
	workers.Wait()
}

func (p *probe) work(ctx context.Context, worker int) {
	c := p.client(worker)
	time.Sleep(probePause * time.Duration(worker) / probeWorkers) // stagger the workers
	for i := 0; ctx.Err() == nil; i++ {
		key, value := fmt.Sprintf("probe:%d:%d", worker, i%probeKeys), fmt.Sprint(i)
		wrote := p.retry(func(ctx context.Context) error { return c.Set(ctx, key, value, 0).Err() })
		var got string
		read := p.retry(func(ctx context.Context) (err error) {
			got, err = c.Get(ctx, key).Result()
			return err
		})
		p.mu.Lock()
		p.writes, p.reads = append(p.writes, wrote), append(p.reads, read)
		if got != value {
			p.stale++
		}
		p.mu.Unlock()
		select {
		case <-time.After(probePause):
		case <-ctx.Done():
		}
	}
}

// retry repeats a command until it succeeds or probeGiveUp has passed, and returns the total time.
func (p *probe) retry(do func(context.Context) error) time.Duration {
	began := time.Now()
	for {
		// A stopped server keeps its connections open indefinitely, so each attempt needs a timeout.
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		err := do(ctx)
		cancel()
		took := time.Since(began)
		if err == nil || took > probeGiveUp {
			return took
		}
		p.mu.Lock()
		p.errors++
		p.example = err
		p.mu.Unlock()
		p.failed()
		time.Sleep(5 * time.Millisecond)
	}
}

// probeResult holds what a probe observed.
type probeResult struct {
	longest                 time.Duration // longest time until a command succeeded
	reads, writes           time.Duration // p99.9
	reads99, writes99       time.Duration // p99
	errors, stale, commands int
	example                 error
}

func (p *probe) result() probeResult {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := probeResult{errors: p.errors, stale: p.stale, example: p.example, commands: len(p.reads) + len(p.writes)}
	s.longest = max(slices.Max(append(p.reads, 0)), slices.Max(append(p.writes, 0)))
	s.reads, s.writes = quantile(p.reads, 0.999), quantile(p.writes, 0.999)
	s.reads99, s.writes99 = quantile(p.reads, 0.99), quantile(p.writes, 0.99)
	return s
}

func quantile(values []time.Duration, q float64) time.Duration {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}
