package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// ledger records and checks the events that client libraries report, one per line:
//
//	held LOCK FROM TO            a client had a lock, until it released it or its deadline; in Unix milliseconds
//	added LIBRARY JOB            the library has confirmed a new job
//	popped LIBRARY JOB ATTEMPT   a worker has received a job; each pop of a job has a new ATTEMPT
//	doubt LIBRARY                a pop has an unknown outcome, and the library would not recover its job
type ledger struct {
	mu     sync.Mutex
	holds  map[string][]hold
	added  map[job]bool
	popped map[job][]int // the attempts
	doubts map[string]int
}

type hold struct{ from, to int64 }

type job struct{ library, id string }

func newLedger() *ledger {
	return &ledger{
		holds: map[string][]hold{}, added: map[job]bool{}, popped: map[job][]int{}, doubts: map[string]int{},
	}
}

// record adds an event.
func (l *ledger) record(line string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var (
		lock    string
		h       hold
		j       job
		attempt int
	)
	matches := func(format string, fields ...any) bool {
		_, err := fmt.Sscanf(line, format+"\n", fields...)
		return err == nil
	}
	switch {
	case matches("held %s %d %d", &lock, &h.from, &h.to):
		if h.from < h.to { // otherwise the reply came after the deadline
			l.holds[lock] = append(l.holds[lock], h)
		}
	case matches("added %s %s", &j.library, &j.id):
		l.added[j] = true
	case matches("popped %s %s %d", &j.library, &j.id, &attempt):
		l.popped[j] = append(l.popped[j], attempt)
	case matches("doubt %s", &j.library):
		l.doubts[j.library]++
	default:
		return fmt.Errorf("unknown event %q", line)
	}
	return nil
}

// counts returns how often a lock was held, and how many jobs of each library were popped.
func (l *ledger) counts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[string]int{}
	for _, holds := range l.holds {
		counts["redlock"] += len(holds)
	}
	for j := range l.popped {
		counts[j.library]++
	}
	return counts
}

// unpopped returns the jobs of a library that were added, and that no worker has received.
func (l *ledger) unpopped(library string) (ids []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for j := range l.added {
		if j.library == library && l.popped[j] == nil {
			ids = append(ids, j.id)
		}
	}
	slices.Sort(ids)
	return ids
}

// inDoubt returns how many jobs a library may have lost.
func (l *ledger) inDoubt(library string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.doubts[library]
}

// violations returns the locks that had two holders, and the jobs that were popped twice.
func (l *ledger) violations() (found []violation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lock := range slices.Sorted(maps.Keys(l.holds)) {
		var latest hold // the one that ends last, of those that have begun
		for _, h := range slices.SortedFunc(slices.Values(l.holds[lock]), byStart) {
			if h.from < latest.to {
				text := fmt.Sprintf("from %d to %d, and from %d to %d", latest.from, latest.to, h.from, h.to)
				found = append(found, violation{Rule: "a lock had two holders", Key: lock, Text: text})
			}
			if h.to > latest.to {
				latest = h
			}
		}
	}
	for _, j := range slices.SortedFunc(maps.Keys(l.popped), byName) {
		if attempts := slices.Sorted(slices.Values(l.popped[j])); len(slices.Compact(attempts)) < len(l.popped[j]) {
			text := fmt.Sprintf("%s job %s, in the attempts %v", j.library, j.id, l.popped[j])
			found = append(found, violation{Rule: "a job was popped twice", Text: text})
		}
	}
	return found
}

func byStart(a, b hold) int { return cmp.Compare(a.from, b.from) }

func byName(a, b job) int {
	return cmp.Or(strings.Compare(a.library, b.library), strings.Compare(a.id, b.id))
}
