package config

import (
	"strings"
	"testing"
)

func TestSlotStatsTakesLists(t *testing.T) {
	for value, want := range map[string]bool{"no": false, "YES": true, "cpu net": true, "mem no": true} {
		if got, err := slotStats().parse(strings.Fields(value), false); got != want || err != nil {
			t.Errorf("%s: %t, %v", value, got, err)
		}
	}
	if _, err := slotStats().parse([]string{"cpu", "disk"}, false); err == nil {
		t.Error("an unknown statistic is accepted")
	}
}
