package model

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Outcome is what the client knows of a command.
type Outcome uint8

const (
	// Answered means that the client has a reply.
	Answered Outcome = iota
	// InDoubt means that the command may have taken effect, and may become visible later.
	InDoubt
	// Refused means that the command has not taken effect and never will.
	Refused
)

func (o Outcome) String() string { return [...]string{"answered", "in doubt", "refused"}[o] }

// Op is one command of a script, with its result.
type Op struct {
	Args     []string // the name first, in lower case
	From, To time.Duration
	Outcome  Outcome
	// Reply is the reply, formatted by Text.
	Reply string
	// Node is the node that the client used, for the trace.
	Node int
}

func (s Op) String() string {
	return fmt.Sprintf("%9.4fs–%.4fs node %d: %s → %s, %s",
		s.From.Seconds(), s.To.Seconds(), s.Node, strings.Join(s.Args, " "), s.Outcome, s.Reply)
}

// Check returns a description of the first reply that Redis could not have given, or "" if there is none. The
// operations must be in order and, except for reads at the end, must not overlap.
func Check(ops []Op) (wrong string) {
	states := []keys{{}} // the possible states: more than one once a write is in doubt
	for i, s := range ops {
		row := find(s.Args[0])
		switch {
		case s.Outcome == Refused || s.Outcome == InDoubt && row.reads:
			continue
		case len(states) > 1 && !row.reads:
			return "" // the client should have stopped writing
		case s.Outcome == InDoubt:
			states = possible(states[0], s)
			if states == nil {
				return ""
			}
			continue
		}
		var wants []string
		for _, w := range states {
			want, unknown := apply(w, s)
			if unknown {
				return ""
			}
			if !slices.Contains(wants, want) {
				wants = append(wants, want)
			}
		}
		if !slices.Contains(wants, row.canonical(s.Reply)) {
			return fmt.Sprintf("command %d: %s → %s, where Redis says %s",
				i+1, strings.Join(s.Args, " "), s.Reply, strings.Join(wants, " or "))
		}
	}
	return ""
}

// apply runs an operation on the model and returns the reply that Redis would give.
func apply(k keys, s Op) (want string, unknown bool) {
	c := &call{keys: k, args: s.Args, at: span{s.From, s.To}, got: s.Reply}
	if s.Outcome == InDoubt {
		c.delay = maxDelay
	}
	c.expire()
	if c.unknown {
		return "", true
	}
	want = find(s.Args[0]).run(c)
	return want, c.unknown
}

// possible returns the states that can result if the operation did or did not take effect, or nil if they are unknown.
func possible(now keys, s Op) []keys {
	out, replies := []keys{now.clone()}, []string{null}
	if find(s.Args[0]).chooses {
		replies = nil
		for _, v := range now {
			replies = append(replies, sortedKeys(v.items)...)
		}
	}
	for _, reply := range replies {
		s.Reply = reply
		with := now.clone()
		if _, unknown := apply(with, s); unknown {
			return nil
		}
		out = append(out, with)
	}
	return out
}

// maxDelay is how long after its timeout a command may still take effect.
const maxDelay = time.Minute

// canonical normalizes a reply to the model's form: an error is reduced to its code, and an unordered array is sorted.
func (r *row) canonical(reply string) string {
	if text, isError := strings.CutPrefix(reply, errorPrefix); isError {
		code, _, _ := strings.Cut(text, " ")
		return failure(code)
	}
	inner, isArray := strings.CutPrefix(reply, "[")
	if !isArray || r.group == 0 {
		return reply
	}
	words := strings.Fields(strings.TrimSuffix(inner, "]"))
	var groups []string
	for g := range slices.Chunk(words, r.group) {
		groups = append(groups, strings.Join(g, " "))
	}
	slices.Sort(groups)
	return array(groups...)
}

// Trace formats the operations, one per line.
func Trace(ops []Op) string {
	var b strings.Builder
	for i, s := range ops {
		fmt.Fprintf(&b, "    %2d. %s\n", i+1, s)
	}
	return b.String()
}
