package main

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// outcome is what a client knows of a command.
type outcome uint8

const (
	// acknowledged: the command succeeded.
	acknowledged outcome = iota
	// indeterminate: it may have taken effect, may do so later, or never will.
	indeterminate
	// refused: it has not taken effect and never will.
	refused
)

func (o outcome) String() string { return [...]string{"acknowledged", "indeterminate", "refused"}[o] }

// action is what a command does to its key.
type action uint8

const (
	set     action = iota // supersedes all that its coordinator holds
	resolve               // supersedes what the client has seen
	remove
	increment
	add  // adds a set member
	drop // removes a set member
)

func (a action) String() string {
	return [...]string{"SET", "RESOLVE", "DEL", "INCRBY", "SADD", "SREM"}[a]
}

// operation is one write of a client.
type operation struct {
	Client int
	Node   int
	Action action
	Key    string
	Value  string
	// Saw lists the values that the client had read, which RESOLVE supersedes.
	Saw []string
	// Amount is what INCRBY adds.
	Amount int64
	// Brief is true if the value expires before the final check.
	Brief bool
	// Removed is true if DEL or SREM reported removing something.
	Removed bool
	// Start and End are relative to the start of the run. End is meaningful only if the operation was acknowledged.
	Start, End time.Duration
	Outcome    outcome
	Reply      string // the reply or the error
}

func (o *operation) String() string {
	text := fmt.Sprintf("%9.3fs–%.3fs client %d at node %d: %s %s",
		o.Start.Seconds(), o.End.Seconds(), o.Client, o.Node, o.Action, o.Key)
	switch o.Action {
	case set, add, drop:
		text += " " + brief(o.Value)
	case resolve:
		text += " " + brief(o.Value) + " over " + brief(o.Saw...)
	case increment:
		text += fmt.Sprint(" ", o.Amount)
	}
	return fmt.Sprintf("%s: %s, %s", text, o.Outcome, o.Reply)
}

// history records all client operations in order of completion. It is safe for concurrent use.
type history struct {
	mu     sync.Mutex // guards the fields below
	ops    []*operation
	counts [3]int
}

func (h *history) add(o *operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, o)
	h.counts[o.Outcome]++
}

// tally returns the number of operations so far, by outcome.
func (h *history) tally() [3]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.counts
}

// byKey groups the operations by key.
func (h *history) byKey() map[string][]*operation {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := map[string][]*operation{}
	for _, o := range h.ops {
		out[o.Key] = append(out[o.Key], o)
	}
	return out
}

// brief abbreviates values for a report.
func brief(values ...string) string {
	var words []string
	for _, v := range values {
		if len(v) > 20 {
			v = v[:20] + "…"
		}
		words = append(words, v)
	}
	return strings.Join(words, ", ")
}
