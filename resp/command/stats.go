package command

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// stats are the command statistics for INFO. Commands that run together share their time equally, so measuring
// costs them one clock reading: see Recorder.
type stats struct {
	Commands     []CommandStats // by Spec.ID
	Processed    atomic.Int64
	Hits, Misses atomic.Int64
	Siblings     atomic.Int64 // commands that found several values of a string
	Meters       meters
	// Throttled counts the clients that wait for admission, and Throttles all such waits.
	Throttled, Throttles atomic.Int64
	// ReplInput and ReplOutput are the bytes received from a followed Redis, and those sent to Redis replicas.
	ReplInput, ReplOutput atomic.Int64
	// ExpiredAtReset and EvictedAtReset are the cluster's counters at CONFIG RESETSTAT, from which INFO counts.
	ExpiredAtReset, EvictedAtReset atomic.Uint64

	mu       sync.Mutex // guards the fields below
	errors   map[string]int64
	overflow int64 // error replies beyond maxErrorCodes distinct codes
	// Rates are computed between two samples.
	sampledAt  time.Time
	sampledSum traffic // the totals at sampledAt
	lastRates  traffic
}

// traffic counts commands, and the bytes of clients and of replication, as totals or per second.
type traffic struct{ Commands, Input, Output, ReplInput, ReplOutput float64 }

// CommandStats are the counters of one command.
type CommandStats struct {
	Calls, Rejected, Failed atomic.Int64
	Nanos                   atomic.Int64

	Mu        sync.Mutex // guards histogram
	Histogram *hdrhistogram.Histogram
}

const (
	// maxErrorCodes bounds the distinct error codes that are counted, as in Redis.
	maxErrorCodes = 128
	// The histograms go from a microsecond to a minute with two significant digits.
	minLatency = int64(time.Microsecond)
	maxLatency = int64(time.Minute)
)

func (s *stats) init(commands int, now time.Time) {
	s.Commands = make([]CommandStats, commands)
	s.errors = map[string]int64{}
	s.sampledAt = now
}

func (s *CommandStats) Record(d time.Duration, n int64) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Histogram == nil {
		s.Histogram = hdrhistogram.New(minLatency, maxLatency, 2)
	}
	// A value within the histogram's bounds is always recorded.
	_ = s.Histogram.RecordValues(min(max(int64(d), minLatency), maxLatency), n)
}

// reject counts a command that was refused before it ran. spec is nil for an unknown command.
func (s *stats) reject(spec *Spec) {
	if spec != nil {
		s.Commands[spec.ID].Rejected.Add(1)
	}
}

// countError counts an error reply by its code. spec is nil when the command was refused.
func (s *stats) countError(spec *Spec, reply []byte) {
	if spec != nil {
		s.Commands[spec.ID].Failed.Add(1)
	}
	s.addErrors(ErrorCode(reply), 1)
}

// ErrorCode returns the first word of an error reply.
func ErrorCode(reply []byte) []byte {
	if end := bytes.IndexAny(reply, " \r"); end >= 0 {
		return reply[1:end]
	}
	return reply[1:]
}

func (s *stats) addErrors(code []byte, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.errors[string(code)]; !ok && len(s.errors) >= maxErrorCodes {
		s.overflow += n
		return
	}
	s.errors[string(code)] += n
}

// Rates returns the traffic per second since the previous sample, and samples at most once a second. input and output
// are total bytes.
func (s *stats) Rates(now time.Time, input, output int64) traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	if elapsed := now.Sub(s.sampledAt); elapsed >= time.Second {
		sum := traffic{
			float64(s.Processed.Load()), float64(input), float64(output),
			float64(s.ReplInput.Load()), float64(s.ReplOutput.Load()),
		}
		seconds := elapsed.Seconds()
		s.lastRates = traffic{
			(sum.Commands - s.sampledSum.Commands) / seconds,
			(sum.Input - s.sampledSum.Input) / seconds, (sum.Output - s.sampledSum.Output) / seconds,
			(sum.ReplInput - s.sampledSum.ReplInput) / seconds, (sum.ReplOutput - s.sampledSum.ReplOutput) / seconds,
		}
		s.sampledAt, s.sampledSum = now, sum
	}
	return s.lastRates
}

// errorCount is how often an error code was sent.
type errorCount struct {
	Code  string
	Count int64
}

// ErrorCounts are the error codes that were sent, in order.
func (s *stats) ErrorCounts() []errorCount {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]errorCount, 0, len(s.errors))
	for code, n := range s.errors {
		out = append(out, errorCount{code, n})
	}
	slices.SortFunc(out, func(a, b errorCount) int { return strings.Compare(a.Code, b.Code) })
	return out
}

// ErrorReplies is how many errors were sent.
func (s *stats) ErrorReplies() (sum int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.errors {
		sum += n
	}
	return sum + s.overflow
}

// Figures are INFO's command and memory statistics, for the console and other pages.
type Figures struct {
	Processed, ErrorReplies, Hits, Misses int64
	UsedMemory                            int64 // bytes
}

// Figures returns the current figures.
func (h *Handler) Figures() Figures {
	s := &h.Stats
	return Figures{
		Processed: s.Processed.Load(), ErrorReplies: s.ErrorReplies(), Hits: s.Hits.Load(), Misses: s.Misses.Load(),
		UsedMemory: ReadMemory().Used,
	}
}

// Percentiles returns a command's latency percentiles in microseconds, or nil if it never ran.
func (s *CommandStats) Percentiles(of []float64) []string {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Histogram == nil {
		return nil
	}
	out := make([]string, len(of))
	for i, p := range of {
		out[i] = strconv.FormatFloat(float64(s.Histogram.ValueAtPercentile(p))/1000, 'f', 3, 64)
	}
	return out
}

// Reset clears the statistics.
func (s *stats) Reset(now time.Time) {
	for i := range s.Commands {
		c := &s.Commands[i]
		for _, n := range []*atomic.Int64{&c.Calls, &c.Rejected, &c.Failed, &c.Nanos} {
			n.Store(0)
		}
		c.Mu.Lock()
		c.Histogram = nil
		c.Mu.Unlock()
	}
	s.Meters.resetSlots()
	s.Processed.Store(0)
	s.Hits.Store(0)
	s.Misses.Store(0)
	s.ReplInput.Store(0)
	s.ReplOutput.Store(0)
	s.mu.Lock()
	clear(s.errors)
	s.overflow, s.sampledAt, s.sampledSum, s.lastRates = 0, now, traffic{}, traffic{}
	s.mu.Unlock()
}

// CallCount counts the calls of a command by scripts. Without a Spec, Failed counts the errors with Code that scripts
// have caught.
type CallCount struct {
	Spec                    *Spec
	Code                    string
	Calls, Failed, Rejected int64
}

// AddCalls records such calls. Their time is attributed to the script.
func (s *stats) AddCalls(calls ...CallCount) {
	for _, c := range calls {
		if c.Spec == nil {
			s.addErrors([]byte(c.Code), c.Failed)
			continue
		}
		of := &s.Commands[c.Spec.ID]
		of.Calls.Add(c.Calls)
		s.Processed.Add(c.Calls)
		if c.Failed+c.Rejected > 0 {
			of.Failed.Add(c.Failed)
			of.Rejected.Add(c.Rejected)
		}
	}
}
