package main

import (
	"fmt"
	"slices"
	"time"
)

// replayWindow is how long after its acknowledgement a write may be run again, by a coordinator that returns from a
// pause or partition. No fault lasts longer.
const replayWindow = 30 * time.Second

// violation is a broken guarantee.
type violation struct {
	Key  string // empty if no key is involved
	Rule string
	Text string
	// About is the operation concerned, if any.
	About *operation
}

// final is a key's state at the end of the run: its siblings, its set members, or its counter value.
type final struct {
	values []string
	sum    int64
}

// verify checks the history of one key against its final state.
func verify(ops []*operation, f final) []violation {
	if ops[0].Action == increment {
		return verifyCounter(ops, f.sum)
	}
	var out []violation
	report := func(rule string, o *operation, text string) {
		out = append(out, violation{Key: ops[0].Key, Rule: rule, Text: text, About: o})
	}
	issued := map[string]*operation{}
	for _, o := range ops {
		if o.Action == set || o.Action == resolve || o.Action == add {
			issued[o.Value] = o
		}
	}
	for _, v := range f.values {
		switch o := issued[v]; {
		case o == nil:
			report("a value that nobody wrote", nil, brief(v))
		case o.Outcome == refused:
			report("a write that was refused was done", o, o.String())
		case o.Brief && o.Outcome == acknowledged:
			report("an expired key is back", o, o.String())
		case removedForGood(o, ops):
			report("a removed value is back", o, o.String())
		}
	}
	for _, o := range issued {
		if o.Outcome == acknowledged && !o.Brief && !slices.Contains(f.values, o.Value) && !explained(o, ops) {
			report("an acknowledged write is lost", o, o.String()+"\nleft: "+brief(f.values...))
		}
	}
	return out
}

// explained reports whether another acknowledged or indeterminate operation may have superseded the write o. RESOLVE
// supersedes only the values its client saw, SREM only its member, and SADD nothing. SET and DEL supersede whatever
// their coordinator held when they ran, and may have run twice.
func explained(o *operation, ops []*operation) bool {
	for _, other := range ops {
		switch {
		case other == o || other.Outcome == refused || other.Action == add:
		case other.Action == resolve:
			if slices.Contains(other.Saw, o.Value) {
				return true
			}
		case other.Action == drop:
			if other.Value == o.Value {
				return true
			}
		case other.Outcome == indeterminate || other.End+replayWindow >= o.Start:
			return true
		}
	}
	return false
}

// removedForGood reports whether a successful DEL or SREM definitely removed the value. The write must be older than
// replayWindow, so that it cannot run again.
func removedForGood(o *operation, ops []*operation) bool {
	for _, other := range ops {
		removes := (other.Action == remove && writtenOnce(ops)) || (other.Action == drop && other.Value == o.Value)
		if removes && other.Removed && o.Outcome == acknowledged && o.End+replayWindow < other.Start {
			return true
		}
	}
	return false
}

// writtenOnce reports whether the key has exactly one write, which a DEL that found the key must then have seen.
func writtenOnce(ops []*operation) bool {
	writes := 0
	for _, o := range ops {
		if o.Action != remove {
			writes++
		}
	}
	return writes == 1
}

// verifyCounter checks Σ acknowledged ≤ counter ≤ Σ acknowledged + Σ indeterminate.
func verifyCounter(ops []*operation, sum int64) []violation {
	var certain, possible int64
	for _, o := range ops {
		switch o.Outcome {
		case acknowledged:
			certain += o.Amount
		case indeterminate:
			possible += o.Amount
		}
	}
	if certain <= sum && sum <= certain+possible {
		return nil
	}
	return []violation{{
		Key: ops[0].Key, Rule: "a counter lost or repeated increments",
		Text: fmt.Sprintf("it is %d, and must be %d to %d", sum, certain, certain+possible),
	}}
}
