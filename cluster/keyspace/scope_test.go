package keyspace

import (
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func TestScopeKeepsItsSlots(t *testing.T) {
	var slots object.SlotSet
	for _, run := range [][2]object.Slot{{0, 0}, {0, 1}, {63, 130}, {16000, object.Slots}, {0, object.Slots}} {
		slots.AddRun(run[0], run[1])
		if got := ScopeOf(&slots).Listed(); got == nil || *got != slots {
			t.Errorf("the slots differ after adding %v", run)
		}
	}
	for _, s := range []Scope{Whole, Own, OneSlot, "runs\x00", "runs\x00\x02\x00\x01", "runs\x00\x00\x40\x01"} {
		if s.Listed() != nil {
			t.Errorf("%q lists slots", s)
		}
	}
}

func FuzzScope(f *testing.F) {
	f.Add("runs\x00\x01\x00\x50\x00\x40\x40\x00")
	f.Fuzz(func(t *testing.T, s string) {
		if slots := Scope(s).Listed(); slots != nil && *ScopeOf(slots).Listed() != *slots {
			t.Errorf("the slots of %q have changed", s)
		}
	})
}
