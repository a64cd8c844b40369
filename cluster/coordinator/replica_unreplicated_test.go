package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// TestUnreplicatedChanges checks that a rollback never discards what the store may have acknowledged alone.
func TestUnreplicatedChanges(t *testing.T) {
	const self, slot = causal.Node(7), object.Slot(3)
	actor := causal.Actor{Node: self, Birth: 100}
	superseded, other := dedup.RequestID{Origin: 1, Number: 1}, dedup.RequestID{Origin: 1, Number: 2}
	holding := func(at causal.Time) *object.Object {
		return &object.Object{Context: causal.Context{}.With(causal.Dot{Actor: actor, Time: at})}
	}
	for name, test := range map[string]struct {
		made   []unreplicatedChange
		theirs *object.Object
		want   bool
	}{
		"none":                   {nil, nil, false},
		"only the command's own": {[]unreplicatedChange{{superseded, 110}}, nil, false},
		"one before it":          {[]unreplicatedChange{{other, 105}, {superseded, 110}}, nil, true},
		"one after it":           {[]unreplicatedChange{{superseded, 105}, {other, 110}}, nil, true},
		"one that others have":   {[]unreplicatedChange{{other, 105}, {superseded, 110}}, holding(105), false},
		"one that others have and do": {[]unreplicatedChange{{other, 105}, {other, 108}, {superseded, 110}},
			holding(105),
			true},
		"one before later ones of other keys": {[]unreplicatedChange{
			{other, 105}, {superseded, 110}, {at: 120}, {at: 121},
		}, nil,
			true},
		"an unmarked one":         {[]unreplicatedChange{{at: 104}, {superseded, 110}}, nil, true},
		"one of an earlier birth": {[]unreplicatedChange{{other, 90}, {superseded, 110}}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			store := standalone(t).Store
			var l unreplicatedChanges
			for _, change := range test.made {
				if err := l.note(store, slot, change); err != nil {
					t.Fatal(err)
				}
			}
			if got := l.missing(self, slot, superseded, holding(110), test.theirs); got != test.want {
				t.Errorf("others miss one: %t, want %t", got, test.want)
			}
			if l.missing(self, slot+1, superseded, holding(110), test.theirs) {
				t.Error("another slot has one, too")
			}
		})
	}
}

// TestUnreplicatedChangesOfEarlierRuns checks that a store remembers such changes after a restart, even if it makes new
// ones.
func TestUnreplicatedChangesOfEarlierRuns(t *testing.T) {
	store := standalone(t).Store
	var first, second, third unreplicatedChanges
	if first.since(store, 1) {
		t.Error("a new store has acknowledged alone")
	}
	at := causal.TimeAt(1_000_000)
	if err := first.note(store, 0, unreplicatedChange{at: at}); err != nil {
		t.Fatal(err)
	}
	if !second.since(store, at) {
		t.Error("the next run does not know of it")
	}
	later := causal.TimeAt(at.Milliseconds() + 10*unreplicatedAhead.Milliseconds())
	if second.since(store, later) {
		t.Error("it takes every time for one")
	}
	if err := third.note(store, 0, unreplicatedChange{at: later}); err != nil {
		t.Fatal(err)
	}
	if third.since(store, later) {
		t.Error("a change of its own run counts as one of an earlier one")
	}
}
