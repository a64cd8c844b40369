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
	// Answered: it has a reply.
	Answered Outcome = iota
	// Doubtful: it may have happened, and may come to light later.
	Doubtful
	// Refused: it has not happened, and never will.
	Refused
)

func (o Outcome) String() string { return [...]string{"answered", "in doubt", "refused"}[o] }

// Step is one command of a script, with what came of it.
type Step struct {
	Args     []string // the name first, in lower case
	From, To time.Duration
	Outcome  Outcome
	// Reply is what was answered, as Text has it.
	Reply string
	// Node is where the client was, for the story.
	Node int
}

func (s Step) String() string {
	return fmt.Sprintf("%9.4fs–%.4fs node %d: %s → %s, %s", s.From.Seconds(), s.To.Seconds(), s.Node, strings.Join(s.Args, " "), s.Outcome, s.Reply)
}

// Check says what is wrong with the replies to a script; empty when each is that of a Redis. Steps are in order, and but for reads at the
// end none began before the one before it had ended.
func Check(steps []Step) (wrong string) {
	worlds := []keys{{}} // what the keys may hold: more than one thing once a write is in doubt
	for i, s := range steps {
		row := find(s.Args[0])
		switch {
		case s.Outcome == Refused || s.Outcome == Doubtful && row.reads:
			continue
		case len(worlds) > 1 && !row.reads:
			return "" // the client should have stopped writing
		case s.Outcome == Doubtful:
			if worlds = possible(worlds[0], s); worlds == nil {
				return ""
			}
			continue
		}
		var wants []string
		for _, w := range worlds {
			want, unsure := answer(w, s)
			if unsure {
				return ""
			}
			if !slices.Contains(wants, want) {
				wants = append(wants, want)
			}
		}
		if !slices.Contains(wants, row.canonical(s.Reply)) {
			return fmt.Sprintf("command %d: %s → %s, where Redis says %s", i+1, strings.Join(s.Args, " "), s.Reply, strings.Join(wants, " or "))
		}
	}
	return ""
}

// answer runs a step and returns the reply that Redis would give.
func answer(k keys, s Step) (want string, unsure bool) {
	c := &call{keys: k, args: s.Args, at: span{s.From, s.To}, got: s.Reply}
	if s.Outcome == Doubtful {
		c.late = muchLater
	}
	if c.expire(); c.unsure {
		return "", true
	}
	want = find(s.Args[0]).run(c)
	return want, c.unsure
}

// possible is what the keys may hold when a step has happened, or has not; nil when that is not known.
func possible(now keys, s Step) []keys {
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
		if _, unsure := answer(with, s); unsure {
			return nil
		}
		out = append(out, with)
	}
	return out
}

// muchLater is how much later than it was given up a command may happen.
const muchLater = time.Minute

// canonical is a reply as the model gives it: of an error the first word, and where the order means nothing, in that of names.
func (r *row) canonical(reply string) string {
	if text, isError := strings.CutPrefix(reply, errorMark); isError {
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

// Story is the steps, a line each.
func Story(steps []Step) string {
	var b strings.Builder
	for i, s := range steps {
		fmt.Fprintf(&b, "    %2d. %s\n", i+1, s)
	}
	return b.String()
}
