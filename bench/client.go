package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func awaitPing(port int, limit time.Duration) error {
	c := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", port), MaxRetries: -1})
	defer c.Close()
	var err error
	for start := time.Now(); time.Since(start) < limit; time.Sleep(10 * time.Millisecond) {
		err = c.Ping(context.Background()).Err()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("no answer in %s: %w", limit, err)
}

// awaitReady waits until a Kindred node is a member and has all its quorums.
func awaitReady(httpPort int, limit time.Duration) error {
	for start := time.Now(); time.Since(start) < limit; time.Sleep(50 * time.Millisecond) {
		if r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/readyz", httpPort)); err == nil {
			r.Body.Close()
			if r.StatusCode == http.StatusOK {
				return nil
			}
		}
	}
	return fmt.Errorf("the node with HTTP port %d is not ready", httpPort)
}

// load is one run of redis-benchmark.
type load struct {
	test     string    // a built-in test of redis-benchmark: set, get, ping_mbulk
	command  []string  // or a single command
	exchange *exchange // or a sequence of commands
	pipeline int
	requests int
	clients  int
	random   int           // range of __rand_int__; 0 means a million
	interval time.Duration // between the pipelines of one client of an exchange; 0 means no pause
	options  []string      // extra arguments for redis-benchmark
}

func (l load) name() string {
	if l.exchange != nil {
		return l.exchange.commands[0]
	}
	if l.test != "" {
		return l.test
	}
	return strings.Join(l.command[:2], " ")
}

// outcome is what redis-benchmark measured.
type outcome struct {
	rate           float64 // requests per second
	p50, p99, p999 float64 // milliseconds
}

func (l load) run(s *system, port int, cluster bool) (outcome, error) {
	if l.random == 0 {
		l.random = 1_000_000
	}
	if l.exchange != nil {
		o, err := l.exchange.run(l, net.JoinHostPort(cmp.Or(s.host, "127.0.0.1"), strconv.Itoa(port)))
		if err != nil {
			err = fmt.Errorf("%s against %s: %w", l.name(), s.name, err)
		}
		return o, err
	}
	// redis-benchmark's seed is the time XOR its process id, which recurs. Another modulus gives other keys, so that
	// a run does not find those of an earlier one in a cache.
	if l.random >= 1_000_000 {
		l.random -= rand.IntN(1000)
	}
	args := []string{
		"-p", strconv.Itoa(port), "-n", strconv.Itoa(l.requests), "-c", strconv.Itoa(l.clients),
		"-P", strconv.Itoa(l.pipeline), "-d", "100", "-r", strconv.Itoa(l.random),
	}
	if s.host != "" {
		args = append(args, "-h", s.host)
	}
	if l.test != "" {
		args = append(args, "-t", l.test)
	}
	if cluster {
		args = append(args, "--cluster")
	}
	args = append(append(args, l.options...), l.command...)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "redis-benchmark", args...).CombinedOutput()
	if err != nil {
		return outcome{}, fmt.Errorf("redis-benchmark %s against %s: %w\n%s", l.name(), s.name, err, tail(string(out)))
	}
	o, err := parseBenchmark(string(out))
	if err != nil {
		return o, fmt.Errorf("redis-benchmark %s against %s: %w\n%s", l.name(), s.name, err, tail(string(out)))
	}
	return o, nil
}

func tail(s string) string { return s[max(0, len(s)-2000):] }

var (
	throughput = regexp.MustCompile(`throughput summary: ([0-9.]+) requests per second`)
	percentile = regexp.MustCompile(`^([0-9.]+)% <= ([0-9.]+) milliseconds`)
)

// parseBenchmark parses redis-benchmark's verbose output, which has percentiles that its CSV lacks. If there are
// several tests it parses the last; the earlier ones only populate its data.
func parseBenchmark(out string) (o outcome, err error) {
	if strings.Contains(out, "Error from server") || strings.Contains(out, "-ERR") {
		return o, errors.New("the server answered with errors")
	}
	out = out[max(0, strings.LastIndex(out, "======\n")):]
	m := throughput.FindStringSubmatch(out)
	if m == nil {
		return o, errors.New("no throughput in the output")
	}
	o.rate, err = strconv.ParseFloat(m[1], 64)
	if err != nil {
		return o, err
	}
	_, distribution, found := strings.Cut(out, "Latency by percentile distribution:")
	if !found {
		return o, errors.New("no distribution in the output")
	}
	wanted := []struct {
		percent float64
		value   *float64
	}{{50, &o.p50}, {99, &o.p99}, {99.9, &o.p999}}
	for lines := bufio.NewScanner(strings.NewReader(distribution)); lines.Scan(); {
		m := percentile.FindStringSubmatch(strings.TrimSpace(lines.Text()))
		if m == nil {
			if len(wanted) < 3 && strings.HasPrefix(lines.Text(), "Cumulative") {
				break
			}
			continue
		}
		at, _ := strconv.ParseFloat(m[1], 64)
		value, _ := strconv.ParseFloat(m[2], 64)
		for len(wanted) > 0 && at >= wanted[0].percent {
			*wanted[0].value = value
			wanted = wanted[1:]
		}
	}
	if len(wanted) > 0 {
		return o, fmt.Errorf("no percentile %g in the output", wanted[0].percent)
	}
	return o, nil
}

func median(values []float64) float64 {
	v := slices.Clone(values)
	slices.Sort(v)
	if n := len(v); n%2 == 1 {
		return v[n/2]
	} else if n > 0 {
		return (v[n/2-1] + v[n/2]) / 2
	}
	return 0
}
