package cli

import (
	"strings"
	"testing"
	"time"
)

func TestSize(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0B", 1023: "1023B", 1024: "1.0KB", 1 << 20: "1.0MB", 1<<20 + 1<<19: "1.5MB", 1 << 62: "4096.0PB",
	} {
		if got := size(n); got != want {
			t.Errorf("%d is %s", n, got)
		}
	}
}

func TestSpan(t *testing.T) {
	for seconds, want := range map[int64]string{
		0: "0s", 61: "1m1s", 86399: "23h59m59s", 86400: "1d0h", 200000: "2d7h",
	} {
		if got := span(seconds); got != want {
			t.Errorf("%d is %s", seconds, got)
		}
	}
}

func TestAgo(t *testing.T) {
	now := time.UnixMilli(100_000)
	for at, want := range map[int64]string{0: "never", 40_000: "1m0s ago", 100_001: "0s ago"} {
		if got := ago(at, now); got != want {
			t.Errorf("%d is %s", at, got)
		}
	}
}

// What a node sends cannot act on the terminal.
func TestPlain(t *testing.T) {
	table := newTable("A", "B")
	table.row("\x1b[2Jzone\n", "Zürich")
	table.row("", 7)
	var b strings.Builder
	if err := table.write(&b); err != nil {
		t.Fatal(err)
	}
	if want := "A          B\n?[2Jzone?  Zürich\n-          7\n"; b.String() != want {
		t.Errorf("%q, want %q", b.String(), want)
	}
}

// A node that does not answer leaves the columns of the others as they are.
func TestTableWithAReason(t *testing.T) {
	table := newTable("A", "B", "C")
	table.row("one", "long", 1)
	table.row("two", "not reachable")
	table.row("three", "x", 3)
	var b strings.Builder
	if err := table.write(&b); err != nil {
		t.Fatal(err)
	}
	if want := "A      B     C\none    long  1\ntwo    not reachable\nthree  x     3\n"; b.String() != want {
		t.Errorf("%q, want %q", b.String(), want)
	}
}

func TestDotText(t *testing.T) {
	stores := map[string]string{"00000000000000aa": "abcdef01"}
	for dot, want := range map[string]string{
		"00000000000000aa-0000000000000001-00000003e80f0001": "abcdef01@1970-01-01T00:04:16.015Z",
		"bb000000000000bb-0000000000000001-0000000000010000": "store:bb000000@1970-01-01T00:00:00.001Z",
		"x":     "x",
		"a-b-z": "a-b-z",
	} {
		if got := dotText(dot, stores); got != want {
			t.Errorf("%s is %s", dot, got)
		}
	}
}

func TestRepairRuns(t *testing.T) {
	node := func(state string, run *repairRun) repairNode {
		return repairNode{Repair: &repairState{State: state, Run: run}}
	}
	a := repairResult{Nodes: []repairNode{
		node("active", nil), node("active", &repairRun{State: "running", PeersFailed: 3}),
		node("paused", &repairRun{State: "running"}),
		node("paused", nil), node("paused", &repairRun{State: "finished", PeersFailed: 2}), {Error: "away"},
	}}
	if running, paused, failed := a.runs(false); running != 1 || paused != 1 || failed != 3 {
		t.Errorf("%d running, %d paused, %d failed", running, paused, failed)
	}
	for name, run := range map[string]*repairRun{
		"was lost in a restart":  nil,
		"left a slot unverified": {State: "finished", Slots: 9, SlotsVerified: 8},
	} {
		a = repairResult{Nodes: []repairNode{node("active", run)}}
		if _, _, failed := a.runs(true); failed != 1 {
			t.Errorf("a run that %s: %d failed", name, failed)
		}
	}
}

func TestTransferLeft(t *testing.T) {
	for want, transfer := range map[string]transfer{
		"": {Slots: 2, Done: 1}, "0s": {Slots: 2, Done: 2}, "9s": {Slots: 2, Done: 1, Remain: 9},
	} {
		if got := transfer.left(); got != want {
			t.Errorf("%+v: %q", transfer, got)
		}
	}
}

func TestStatusNamesClosedSlots(t *testing.T) {
	a := statusResult{SerialKeys: []string{"lock:*"}, Nodes: []statusNode{{}, {Closed: 7}}}
	if got := a.serialLine(); !strings.Contains(got, "7 slots closed until RING ACCEPT-LOSS") {
		t.Error(got)
	}
}
