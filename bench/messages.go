package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// messageRow is a Pub/Sub workload: redis-benchmark publishes to the subscribers of one channel.
type messageRow struct {
	subscribers, pipeline, requests int
	three                           bool // the subscribers are spread over three nodes
}

var messageRows = []messageRow{
	{1, 1, 200_000, false}, {1, 16, 1_000_000, false}, {100, 1, 20_000, false}, {100, 16, 40_000, false},
	{10_000, 1, 200, false}, {10_000, 16, 100, false},
	{3, 1, 50_000, true}, {3, 16, 200_000, true}, {99, 1, 10_000, true}, {99, 16, 20_000, true}, {9_999, 1, 100, true},
}

// publishers is the number of redis-benchmark's connections.
const publishers = 50

// messageResult is one system's result for a messageRow.
type messageResult struct{ rate, cpu float64 } // deliveries per second; server CPU µs per delivery

// measureMessages prints the Pub/Sub throughput of Kindred, Redis and a Redis Cluster.
func (f *fleet) measureMessages(w io.Writer) error {
	one, err := f.messageSystems(false)
	if err != nil {
		return err
	}
	three, err := f.messageSystems(true)
	if err != nil {
		return err
	}
	fmt.Fprintln(w, "| PUBLISH | kindred, messages /s | Redis /s | ratio | CPU µs per message, kindred | Redis |\n"+
		"|---|--:|--:|--:|--:|--:|")
	for _, r := range messageRows {
		systems, where := one, "one node"
		if r.three {
			systems, where = three, "three nodes"
		}
		name := fmt.Sprintf("P%d to %d subscribers, %s", r.pipeline, r.subscribers, where)
		if !strings.Contains(name, f.only) || f.short && r.subscribers > 100 {
			continue
		}
		var rates, costs [2][]float64
		var ratios []float64
		for range f.repeats {
			var got [2]messageResult
			for i, s := range systems {
				got[i], err = f.messages(r, s)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", name, s.name, err)
				}
				rates[i], costs[i] = append(rates[i], got[i].rate), append(costs[i], got[i].cpu)
			}
			ratios = append(ratios, got[0].rate/got[1].rate)
		}
		fmt.Fprintf(w, "| %s | %.0f | %.0f | %.2f | %.2f | %.2f |\n",
			name, median(rates[0]), median(rates[1]), median(ratios), median(costs[0]), median(costs[1]))
	}
	return nil
}

// messageSystems starts Kindred and Redis with a maxclients large enough for all subscribers.
func (f *fleet) messageSystems(three bool) (both [2]*system, err error) {
	const capacity = 12_000
	if three {
		both[0], err = f.startNodes(f.settings.kindred, f.base+20, 3)
		if err != nil {
			return both, err
		}
		both[1], err = f.startRedisNodes(f.base+30, 1)
		return both, err
	}
	more := []string{"--maxclients", strconv.Itoa(capacity)}
	both[0], err = f.startNode(f.settings.kindred, f.base+10, more...)
	if err != nil {
		return both, err
	}
	both[1], err = f.startServer(f.servers[0], f.base, more...)
	return both, err
}

// messages publishes the row's messages and waits until all are delivered.
func (f *fleet) messages(r messageRow, s *system) (messageResult, error) {
	requests := r.requests
	if f.short {
		requests = max(publishers, requests/50)
	}
	ports := []int{s.port}
	if r.three {
		ports = []int{s.port, s.port + 1, s.port + 2}
	}
	a, err := newSubscriberPool(ports, r.subscribers)
	if err != nil {
		return messageResult{}, err
	}
	defer a.close()
	publisher := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", s.port)})
	defer publisher.Close()
	if err := publisher.Publish(context.Background(), channelName,
		strings.Repeat("x", messageBytes)).Err(); err != nil {
		return messageResult{}, err
	}
	if err := a.await(1); err != nil {
		return messageResult{}, err
	}
	before, err := s.cpu()
	if err != nil {
		return messageResult{}, err
	}
	begun := time.Now()
	l := load{
		command: []string{"PUBLISH", channelName, strings.Repeat("x", messageBytes)}, pipeline: r.pipeline,
		requests: requests, clients: publishers,
	}
	done := make(chan error, 1)
	go func() {
		_, err := l.run(s, s.port, false)
		done <- err
	}()
	if err := a.await(requests); err != nil {
		return messageResult{}, err
	}
	took := time.Since(begun)
	if err := <-done; err != nil {
		return messageResult{}, err
	}
	after, err := s.cpu()
	arrived := float64(requests * r.subscribers)
	return messageResult{rate: arrived / took.Seconds(), cpu: float64((after - before).Microseconds()) / arrived}, err
}
