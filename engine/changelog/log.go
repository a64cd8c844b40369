package changelog

import (
	"sync"
	"sync/atomic"
)

// maxBytes bounds the records that are kept. A reader that is further behind has lost some.
const maxBytes = 64 << 20

// Log is the change log of one store. Positions count its records. The zero value is off, and all methods may be
// called from any goroutine.
type Log struct {
	describer atomic.Pointer[Describer] // nil while the log is off

	mu      sync.Mutex // guards the rest
	first   uint64     // the position of records[0]
	records [][]byte
	bytes   int
}

// Start has the store log its commits from now on.
func (l *Log) Start(d Describer) { l.describer.Store(&d) }

// Stop turns the log off and drops its records.
func (l *Log) Stop() {
	l.describer.Store(nil)
	l.Break()
}

// Break drops all records, and has every reader lose its position.
func (l *Log) Break() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first += uint64(len(l.records)) + 1
	l.records, l.bytes = nil, 0
}

// Describer is nil while the log is off.
func (l *Log) Describer() Describer {
	if d := l.describer.Load(); d != nil {
		return *d
	}
	return nil
}

// On reports whether commits are logged.
func (l *Log) On() bool { return l.describer.Load() != nil }

// Append adds encoded records, unless the log is off.
func (l *Log) Append(records ...[]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.On() {
		return
	}
	l.records = append(l.records, records...)
	for _, r := range records {
		l.bytes += len(r)
	}
	for l.bytes > maxBytes {
		l.dropFirst()
	}
}

func (l *Log) dropFirst() {
	l.bytes -= len(l.records[0])
	l.records[0] = nil
	l.records = l.records[1:]
	l.first++
}

// Trim drops the records before a position.
func (l *Log) Trim(position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.first < position && len(l.records) > 0 {
		l.dropFirst()
	}
}

// End is the position of the next record.
func (l *Log) End() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.first + uint64(len(l.records))
}

// Read returns records from a position on, until they exceed limit bytes. It reports false if some were dropped.
func (l *Log) Read(position uint64, limit int) (records [][]byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if position < l.first || position-l.first > uint64(len(l.records)) {
		return nil, false
	}
	for _, r := range l.records[position-l.first:] {
		if limit < 0 {
			break
		}
		records, limit = append(records, r), limit-len(r)
	}
	return records, true
}
