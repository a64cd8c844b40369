package feed

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
)

func TestAChangeIsPassedOnOnce(t *testing.T) {
	type report struct {
		from   ring.NodeID
		digest uint64
		route  Route
		passed bool
	}
	direct, detoured, moved := Route{"c", 0}, Route{"c", 1}, Route{"a", 0}
	for name, c := range map[string]struct {
		reports []report
		overdue int
	}{
		"coordinator first":   {[]report{{"c", 1, direct, true}, {"a", 1, direct, false}, {"b", 1, direct, false}}, 0},
		"coordinator last":    {[]report{{"a", 1, direct, false}, {"b", 1, direct, false}, {"c", 1, direct, true}}, 0},
		"a late replica":      {[]report{{"c", 1, direct, true}, {"c", 2, direct, true}, {"a", 1, direct, false}}, 0},
		"coordinator silent":  {[]report{{"a", 1, direct, false}, {"b", 1, direct, false}}, 1},
		"another change":      {[]report{{"c", 1, direct, true}, {"a", 2, direct, false}}, 1},
		"a read elsewhere":    {[]report{{"c", 1, direct, true}, {"a", 1, detoured, true}}, 0},
		"another coordinator": {[]report{{"c", 1, direct, true}, {"b", 1, moved, true}, {"a", 1, moved, true}}, 0},
		"no digest":           {[]report{{"c", 0, direct, true}, {"a", 0, direct, true}}, 0},
		"no coordinator":      {[]report{{"a", 1, Route{}, true}, {"b", 1, Route{}, true}}, 0},
	} {
		var d dedup
		for i, r := range c.reports {
			if _, passed := d.admit(r.from, Change{Name: "k", Digest: r.digest}, r.route); passed != r.passed {
				t.Errorf("%s: report %d is passed on: %t", name, i, passed)
			}
		}
		if early := d.release(); len(early) > 0 {
			t.Errorf("%s: %v are released before a whole interval", name, early)
		}
		if overdue := d.release(); len(overdue) != c.overdue || d.holding() {
			t.Errorf("%s: %v are overdue, want %d", name, overdue, c.overdue)
		}
	}
}

// A transaction runs at the node of its client, which need not be the coordinator.
func TestTheAuthorOfAHeldReportIsKept(t *testing.T) {
	var d dedup
	route := Route{Coordinator: "c"}
	for _, name := range []string{"k", "l"} {
		d.admit("a", Change{Name: name, Digest: 1, By: 7}, route)
		d.admit("b", Change{Name: name, Digest: 1}, route)
	}
	told, _ := d.admit("c", Change{Name: "k", Digest: 1}, route)
	got := slices.Concat([]Change{told}, d.release(), d.release())
	if !slices.Equal(got, []Change{{"k", 1, 7}, {"l", 1, 7}}) {
		t.Errorf("passed on: %v", got)
	}
}
