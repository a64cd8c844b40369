package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// fault is a failure injected into one of three nodes while a probe runs against the others.
type fault struct {
	name   string
	signal syscall.Signal
	target time.Duration // for the longest pause
}

// faultResult holds what the clients of both systems observed.
type faultResult struct {
	fault
	healthy, kindred, peer probeResult
}

type noLog struct{}

func (noLog) Printf(context.Context, string, ...any) {}

// measureFaults injects each fault into a fresh cluster.
func (f *fleet) measureFaults() (results []faultResult, err error) {
	redis.SetLogger(noLog{}) // go-redis would log thousands of lines about the dead node
	duration := 12 * time.Second
	if f.short {
		duration = 2 * time.Second
	}
	for i, fault := range []fault{
		{"kill -9 of one of three nodes", syscall.SIGKILL, 100 * time.Millisecond},
		{"SIGSTOP of one of three nodes", syscall.SIGSTOP, 250 * time.Millisecond},
	} {
		if !strings.Contains(fault.name, f.only) {
			continue
		}
		r := faultResult{fault: fault}
		r.healthy, r.kindred, err = f.failKindred(fault, f.base+300+20*i, duration)
		if err != nil {
			return results, fmt.Errorf("%s: %w", fault.name, err)
		}
		r.peer, err = f.failRedis(fault, f.base+400+20*i, duration)
		if err != nil {
			return results, fmt.Errorf("%s: %w", fault.name, err)
		}
		fmt.Printf("%-52s longest pause %s against %s, errors %d against %d\n", fault.name,
			r.kindred.longest.Round(time.Millisecond), r.peer.longest.Round(time.Millisecond),
			r.kindred.errors, r.peer.errors)
		results = append(results, r)
	}
	return results, nil
}

// failKindred injects a fault into the third of three nodes. The clients are split between the other two.
func (f *fleet) failKindred(fault fault, port int, duration time.Duration) (healthy, faulted probeResult, err error) {
	s, err := f.startNodes(f.settings.kindred, port, 3)
	defer s.stop()
	if err != nil {
		return healthy, faulted, err
	}
	clients := make([]*redis.Client, 2)
	for i := range clients {
		clients[i] = redis.NewClient(&redis.Options{
			Addr: fmt.Sprint("127.0.0.1:", port+i), MaxRetries: -1, PoolSize: probeWorkers, ContextTimeoutEnabled: true,
		})
		defer clients[i].Close()
	}
	probe := func() *probe {
		return &probe{client: func(worker int) redis.Cmdable { return clients[worker%2] }, failed: func() {}}
	}
	return injectFault(probe, s.processes[2], fault, duration)
}

// failRedis injects a fault into a master of a Redis Cluster, probed by a cluster-aware client.
func (f *fleet) failRedis(fault fault, port int, duration time.Duration) (probeResult, error) {
	s, err := f.startRedisNodes(port, 1, "--cluster-node-timeout", "5000")
	defer s.stop()
	if err != nil {
		return probeResult{}, err
	}
	if err := awaitReplicas(port); err != nil {
		return probeResult{}, err
	}
	var seeds []string
	for i := range 6 {
		seeds = append(seeds, fmt.Sprint("127.0.0.1:", port+i))
	}
	c := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: seeds, PoolSize: probeWorkers, ContextTimeoutEnabled: true,
	})
	defer c.Close()
	if !f.short {
		duration = max(duration, 25*time.Second) // failover takes longer
	}
	// The client reloads the slot map only occasionally by itself, and that delay would count as the cluster's pause.
	var looked atomic.Int64
	look := func() {
		now, last := time.Now().UnixMilli(), looked.Load()
		if now-last >= 50 && looked.CompareAndSwap(last, now) {
			c.ReloadState(context.Background())
		}
	}
	probe := func() *probe { return &probe{client: func(int) redis.Cmdable { return c }, failed: look} }
	_, faulted, err := injectFault(probe, s.processes[0], fault, duration)
	return faulted, err
}

// awaitReplicas waits until each of the three masters has an online replica, which failover requires.
func awaitReplicas(port int) error {
	for i := range 3 {
		c := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", port+i)})
		defer c.Close()
		for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
			info, err := c.Info(context.Background(), "replication").Result()
			if err == nil && strings.Contains(info, "state=online") {
				break
			}
			if time.Since(began) > 30*time.Second {
				return fmt.Errorf("the master on port %d has no replica", port+i)
			}
		}
	}
	return nil
}

// injectFault runs a probe twice: against the healthy system, and while the fault is injected into p.
func injectFault(
	probe func() *probe, p *process, fault fault, duration time.Duration,
) (healthy, faulted probeResult, err error) {
	run := func(during func() error) (probeResult, error) {
		probe := probe()
		ctx, cancel := context.WithTimeout(context.Background(), duration)
		defer cancel()
		done := make(chan error, 1)
		go func() {
			time.Sleep(duration / 8)
			done <- during()
		}()
		probe.run(ctx)
		return probe.result(), <-done
	}
	healthy, err = run(func() error { return nil })
	if err != nil {
		return healthy, faulted, err
	}
	faulted, err = run(func() error { return p.cmd.Process.Signal(fault.signal) })
	_ = p.cmd.Process.Signal(syscall.SIGCONT) // so that it can be stopped; harmless after SIGKILL
	return healthy, faulted, err
}
