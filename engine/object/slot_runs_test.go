package object

import (
	"slices"
	"testing"
)

func TestSlotSetRuns(t *testing.T) {
	for _, want := range [][][2]Slot{
		nil, {{0, Slots}}, {{0, 1}, {2, 3}, {Slots - 1, Slots}}, {{5, 64}, {128, 129}, {191, 193}, {200, 1000}},
	} {
		set, slots := SlotSet{}, 0
		for _, run := range want {
			set.AddRun(run[0], run[1])
			slots += int(run[1] - run[0])
		}
		var got [][2]Slot
		for first, end := range set.Runs() {
			got = append(got, [2]Slot{first, end})
		}
		if !slices.Equal(got, want) || set.Len() != slots {
			t.Errorf("%d slots in %v, want %d in %v", set.Len(), got, slots, want)
		}
	}
}
