package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// TestLoneChanges: what a store may have acknowledged alone is not taken back with a command that another node has run.
func TestLoneChanges(t *testing.T) {
	const self, slot = causal.Node(7), object.Slot(3)
	actor := causal.Actor{Node: self, Birth: 100}
	void, other := dedup.Mark{Origin: 1, Number: 1}, dedup.Mark{Origin: 1, Number: 2}
	holding := func(at causal.Time) *object.Object {
		return &object.Object{Context: causal.Context{}.With(causal.Dot{Actor: actor, Time: at})}
	}
	for name, test := range map[string]struct {
		made   []loneChange
		theirs *object.Object
		want   bool
	}{
		"none":                   {nil, nil, false},
		"only the command's own": {[]loneChange{{void, 110}}, nil, false},
		"one before it":          {[]loneChange{{other, 105}, {void, 110}}, nil, true},
		"one after it":           {[]loneChange{{void, 105}, {other, 110}}, nil, true},
		"one that others have":   {[]loneChange{{other, 105}, {void, 110}}, holding(105), false},
		"one that others have and do": {[]loneChange{{other, 105}, {other, 108}, {void, 110}}, holding(105),
			true},
		"one before later ones of other keys": {[]loneChange{{other, 105}, {void, 110}, {at: 120}, {at: 121}}, nil,
			true},
		"an unmarked one":         {[]loneChange{{at: 104}, {void, 110}}, nil, true},
		"one of an earlier birth": {[]loneChange{{other, 90}, {void, 110}}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			store := alone(t).Store
			var l loneChanges
			for _, change := range test.made {
				if err := l.note(store, slot, change); err != nil {
					t.Fatal(err)
				}
			}
			if got := l.missing(self, slot, void, holding(110), test.theirs); got != test.want {
				t.Errorf("others miss one: %t, want %t", got, test.want)
			}
			if l.missing(self, slot+1, void, holding(110), test.theirs) {
				t.Error("another slot has one, too")
			}
		})
	}
}

// TestLoneChangesOfEarlierRuns: a store that has acknowledged alone knows it after a restart, also when it does so
// again.
func TestLoneChangesOfEarlierRuns(t *testing.T) {
	store := alone(t).Store
	var first, second, third loneChanges
	if first.since(store, 1) {
		t.Error("a new store has acknowledged alone")
	}
	at := causal.TimeAt(1_000_000)
	if err := first.note(store, 0, loneChange{at: at}); err != nil {
		t.Fatal(err)
	}
	if !second.since(store, at) {
		t.Error("the next run does not know of it")
	}
	later := causal.TimeAt(at.Milliseconds() + 10*loneAhead.Milliseconds())
	if second.since(store, later) {
		t.Error("it takes every time for one")
	}
	if err := third.note(store, 0, loneChange{at: later}); err != nil {
		t.Fatal(err)
	}
	if third.since(store, later) {
		t.Error("a change of its own run counts as one of an earlier one")
	}
}
