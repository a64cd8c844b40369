package heap

import (
	"slices"
	"testing"
	"time"
)

func TestMemoryIsReturnedWhenDataShrinks(t *testing.T) {
	for _, c := range []struct {
		name      string
		megabytes []int64 // the last value repeats
		want      []int
	}{
		{"flushed", []int64{100, 200, 0}, []int{2, 3, 5, 9, 17, 33, 65}},
		{"steady", []int64{200, 150, 200, 120}, nil},
		{"small", []int64{20, 0}, nil},
	} {
		var s shrinking
		var got []int
		for i := range 300 {
			if s.observe(c.megabytes[min(i, len(c.megabytes)-1)] << 20) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: returned at samples %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWhenAProcessIsIdle(t *testing.T) {
	const loaded = 10 // samples
	for _, c := range []struct {
		name      string
		allocated uint64 // per sample
		cpu       time.Duration
		idleFrom  int
	}{
		{"writes", 2 << 20, tick / 10, loaded + idleTicks},
		{"reads", 0, tick / 2, loaded + 3},
		{"few reads", 0, tick / 10, 1},
	} {
		var a activity
		for i := 1; i < 3*loaded; i++ {
			n := min(i, loaded)
			idle := a.observe(uint64(n)*c.allocated, time.Duration(n)*c.cpu)
			if i >= idleTicks && idle != (i >= c.idleFrom) {
				t.Errorf("%s: idle is %v at sample %d", c.name, idle, i)
			}
		}
	}
}

func TestWhenMemoryIsReturned(t *testing.T) {
	for _, c := range []struct {
		name                string
		used, gaps, residue int64 // MiB, besides 320 that are live, under a limit of 400
		allocated           uint64
		idle, want          bool
	}{
		{"garbage after a load", 350, 0, 0, 100, true, true},
		{"garbage during a load", 350, 0, 0, 100, false, false},
		{"gaps that the load fills again", 360, 30, 0, 100, false, false},
		{"more gaps than that", 395, 70, 0, 100, false, true},
		{"gaps above the limit", 410, 30, 0, 100, false, true},
		{"gaps while idle", 350, 30, 0, 0, true, true},
		{"gaps that cannot be closed", 410, 80, 75, 0, true, false},
	} {
		now := stats{live: 320 << 20, used: c.used << 20, gaps: c.gaps << 20, allocated: c.allocated << 20}
		if got := (&release{residue: c.residue << 20}).observe(now, c.idle, 400<<20); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestDeletionsDoNotHideTheProgressOfAPass(t *testing.T) {
	before := stats{live: 40 << 20, gaps: 20 << 20}
	for _, c := range []struct {
		name       string
		live, gaps int64 // MiB
		want       bool
	}{
		{"gaps were closed", 40, 15, true},
		{"none could be", 40, 20, false},
		{"deletions left more than were closed", 25, 30, true},
		{"deletions, and none could be closed", 25, 35, false},
		{"writes, and none could be closed", 50, 20, false},
	} {
		if got := mayHaveClosedGaps(before, stats{live: c.live << 20, gaps: c.gaps << 20}); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
