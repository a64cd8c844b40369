package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

const sampleOutput = `====== SET ======
  100000 requests completed in 0.80 seconds
  50 parallel clients

Latency by percentile distribution:
0.000% <= 0.103 milliseconds (cumulative count 3)
50.000% <= 0.207 milliseconds (cumulative count 54000)
98.438% <= 0.303 milliseconds (cumulative count 98500)
99.219% <= 0.351 milliseconds (cumulative count 99230)
99.902% <= 1.103 milliseconds (cumulative count 99905)
100.000% <= 1.607 milliseconds (cumulative count 100000)

Cumulative distribution of latencies:
0.000% <= 0.103 milliseconds (cumulative count 3)
100.000% <= 2.103 milliseconds (cumulative count 100000)

Summary:
  throughput summary: 124843.95 requests per second
`

func TestParseBenchmark(t *testing.T) {
	got, err := parseBenchmark(sampleOutput)
	want := outcome{rate: 124843.95, p50: 0.207, p99: 0.351, p999: 1.103}
	if err != nil || got != want {
		t.Fatalf("%+v, %v; want %+v", got, err, want)
	}
	first := strings.ReplaceAll(sampleOutput, "124843.95", "1.00")
	if got, err := parseBenchmark(first + sampleOutput); err != nil || got != want {
		t.Fatalf("of two tests: %+v, %v; want %+v", got, err, want)
	}
	for _, bad := range []string{
		"", "Error from server: ERR x\n" + sampleOutput, "throughput summary: 1 requests per second",
	} {
		if _, err := parseBenchmark(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestParseStat(t *testing.T) {
	stat := "42 (a (odd) name) S 1 42 42 0 -1 4194560 1 2 3 4 250 75 0 0 20 0 5 0 100 1 2\n"
	if got, err := parseStat([]byte(stat)); err != nil || got != 3250*time.Millisecond {
		t.Fatalf("%s, %v; want 3.25s", got, err)
	}
	if _, err := parseStat([]byte("42 (short) S 1")); err == nil {
		t.Fatal("a short line was accepted")
	}
}

func TestMedian(t *testing.T) {
	if got := median([]float64{3, 1, 2}); got != 2 {
		t.Errorf("of three: %g", got)
	}
	if got := median([]float64{4, 1, 3, 2}); got != 2.5 {
		t.Errorf("of four: %g", got)
	}
}

func TestQuantile(t *testing.T) {
	var values []time.Duration
	for i := range 1000 {
		values = append(values, time.Duration(999-i))
	}
	for q, want := range map[float64]time.Duration{0: 0, 0.5: 500, 0.999: 999, 1: 999} {
		if got := quantile(values, q); got != want {
			t.Errorf("quantile %g is %d, want %d", q, got, want)
		}
	}
	if got := quantile(nil, 0.5); got != 0 {
		t.Errorf("of nothing: %d", got)
	}
}

// TestProbeRetries gives a probe a server that fails twice.
func TestProbeRetries(t *testing.T) {
	p, failed := &probe{failed: func() {}}, 0
	took := p.retry(func(context.Context) error {
		failed++
		if failed <= 2 {
			return errors.New("down")
		}
		return nil
	})
	if s := p.result(); failed != 3 || s.errors != 2 || took < 10*time.Millisecond {
		t.Errorf("%d calls, %d errors, %s", failed, s.errors, took)
	}
}

func TestParsePeer(t *testing.T) {
	for text, want := range map[string]system{
		"valkey=127.0.0.1:7000": {name: "valkey", host: "127.0.0.1", port: 7000},
		"a b=[::1]:1":           {name: "a b", host: "::1", port: 1},
		"=127.0.0.1:7000":       {},
		"valkey":                {},
		"valkey=127.0.0.1":      {},
		"valkey=127.0.0.1:0":    {},
		"valkey=127.0.0.1:x":    {},
	} {
		got, err := parsePeer(text)
		if want.name == "" && err == nil ||
			want.name != "" && (err != nil || got.name != want.name || got.host != want.host || got.port != want.port) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

// An exchange reads all replies of a pipeline, and fails on an error reply.
func TestExchange(t *testing.T) {
	x := &exchange{commands: []string{"MULTI", "INCR {__rand_int__}", "EXEC"}, lines: 4}
	got, want := string(x.appendTo(nil, 7)),
		"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$14\r\n{000000000007}\r\n*1\r\n$4\r\nEXEC\r\n"
	if got != want {
		t.Errorf("%q, want %q", got, want)
	}
	for replies, ok := range map[string]bool{
		"+OK\r\n+QUEUED\r\n*1\r\n:1\r\n": true, "+OK\r\n-ERR no\r\n-EXECABORT\r\n\r\n": false,
	} {
		near, far := net.Pipe()
		go func() {
			sent := x.appendTo(nil, 1)
			_, _ = io.ReadFull(far, sent)
			_, _ = io.WriteString(far, replies[:7])
			_, _ = io.WriteString(far, replies[7:])
			far.Close()
		}()
		if err := x.send(near, x.appendTo(nil, 1), 1); (err == nil) != ok {
			t.Errorf("%q: %v", replies, err)
		}
	}
}

func TestIsSettled(t *testing.T) {
	for _, c := range []struct {
		quiet, wanted int
		dirty, want   bool
	}{
		{0, 1, false, false}, {1, 1, false, true}, {9, 10, false, false},
		{10, 1, true, false}, {checkpointFifths, 1, true, true}, {checkpointFifths, 50, true, false},
	} {
		if got := isSettled(c.quiet, c.wanted, c.dirty); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestHasDirtyKeys(t *testing.T) {
	for info, want := range map[string]bool{
		"": false,
		"# Kindred\r\nstore_dirty_keys:0\r\nappendfsync:no\r\n":   false,
		"# Kindred\r\nstore_dirty_keys:100\r\nappendfsync:no\r\n": true,
	} {
		if got := hasDirtyKeys(info); got != want {
			t.Errorf("%q: %v, want %v", info, got, want)
		}
	}
}

func TestAPausedServerStopsItsChildren(t *testing.T) {
	p, err := start(t.TempDir(), 0, "sh", "-c", "sleep 600 & echo $!; wait")
	if err != nil {
		t.Fatal(err)
	}
	defer p.kill()
	await := func(path, want string) string {
		for range 2000 {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), want) {
				return string(text)
			}
			time.Sleep(10 * time.Millisecond) // a real process
		}
		t.Fatalf("%s never had %q", path, want)
		return ""
	}
	child := strings.TrimSpace(await(p.log, "\n"))
	idle := step{measure: func(*system) (float64, error) { return 0, nil }}
	if _, err := idle.measureAndPause(&system{processes: []*process{p}}); err != nil {
		t.Fatal(err)
	}
	await("/proc/"+child+"/status", "(stopped)")
}
