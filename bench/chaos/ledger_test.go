package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func ledgerOf(t *testing.T, events string) *ledger {
	t.Helper()
	l := newLedger()
	for event := range strings.SplitSeq(events, "; ") {
		if err := l.record(event); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

func TestLedgerFindsViolations(t *testing.T) {
	const twoHolders, twoPops = "a lock had two holders", "a job was popped twice"
	for _, c := range []struct {
		name, events string
		want         []string
	}{
		{"holders in turn", "held a 20 30; held a 10 20", nil},
		{"two locks", "held a 10 30; held b 20 40", nil},
		{"a reply after the deadline", "held a 10 30; held a 20 15", nil},
		{"an overlap", "held a 19 30; held a 10 20", []string{twoHolders}},
		{"two holders within a long one", "held a 11 12; held a 13 14; held a 10 20", []string{twoHolders, twoHolders}},
		{"a stalled job", "popped bullmq 1 1; popped bullmq 1 2", nil},
		{"two libraries", "popped bullmq 1 1; popped sidekiq 1 1", nil},
		{"an attempt twice", "popped bullmq 1 1; popped bullmq 1 2; popped bullmq 1 1", []string{twoPops}},
	} {
		var got []string
		for _, v := range ledgerOf(t, c.events).violations() {
			got = append(got, v.Rule)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestLedgerCountsWork(t *testing.T) {
	l := ledgerOf(t, "popped bullmq 1 1; added bullmq 1; added bullmq 2; popped bullmq 1 2; added sidekiq 3; "+
		"held a 1 2; doubt sidekiq")
	if l.inDoubt("sidekiq") != 1 || l.inDoubt("bullmq") != 0 {
		t.Errorf("pops in doubt: %v", l.doubts)
	}
	if got := l.unpopped("bullmq"); !slices.Equal(got, []string{"2"}) {
		t.Errorf("unpopped jobs: %q", got)
	}
	if got := l.counts(); !maps.Equal(got, map[string]int{"bullmq": 1, "redlock": 1}) {
		t.Errorf("counts: %v", got)
	}
}

func TestLedgerRefusesOtherLines(t *testing.T) {
	lines := []string{"", "ready", "held a 1", "held a 1 NaN", "held a 1 2 3", "popped bullmq 1 undefined"}
	for _, line := range lines {
		if err := newLedger().record(line); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}
