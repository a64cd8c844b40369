package server

import (
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// logQueue keeps a log destination that blocks, such as a full pipe or a hung disk, from blocking the node.
//
// Write normally returns once its line is written, so that a crash loses none. If that takes longer than logTimeout,
// lines are only queued until the destination has caught up. Beyond maxLogBytes the oldest are dropped and counted.
type logQueue struct {
	out io.Writer

	mu      sync.Mutex // guards the fields below
	lines   [][]byte
	bytes   int           // in lines
	dropped int           // lines that preceded those
	drained chan struct{} // closed when all lines are written; nil while no goroutine writes
}

const (
	logTimeout      = 50 * time.Millisecond
	logFlushTimeout = time.Second
	maxLogBytes     = 1 << 20
)

// Write queues a line. It never fails, since errors of the log cannot be reported. The log handler serializes calls.
func (q *logQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	q.lines, q.bytes = append(q.lines, slices.Clone(line)), q.bytes+len(line)
	for q.bytes > maxLogBytes && len(q.lines) > 1 {
		q.pop()
		q.dropped++
	}
	idle := q.drained == nil
	if idle {
		q.drained = make(chan struct{})
		go q.drain()
	}
	q.mu.Unlock()
	if idle {
		q.wait(logTimeout)
	}
	return len(line), nil
}

// flush gives the destination a last chance before the process exits.
func (q *logQueue) flush() { q.wait(logFlushTimeout) }

func (q *logQueue) wait(timeout time.Duration) {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(timeout):
		}
	}
}

// pop removes the oldest line. The caller holds q.mu.
func (q *logQueue) pop() []byte {
	line := q.lines[0]
	q.lines[0] = nil
	q.lines, q.bytes = q.lines[1:], q.bytes-len(line)
	return line
}

func (q *logQueue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		line, dropped := q.pop(), q.dropped
		q.dropped = 0
		q.mu.Unlock()
		if dropped > 0 {
			slog.New(slog.NewTextHandler(q.out, nil)).Warn("the log was blocked: lines were dropped", "lines", dropped)
		}
		_, _ = q.out.Write(line)
		q.mu.Lock()
	}
	close(q.drained)
	q.drained = nil
}
