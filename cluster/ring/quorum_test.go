package ring

import (
	"errors"
	"testing"
)

// TestEveryQuorumOfThree checks, for all R and W and every number of responding replicas, that a quorum is met exactly
// when enough respond.
func TestEveryQuorumOfThree(t *testing.T) {
	const n = 3
	for need := 1; need <= n; need++ {
		for yes := 0; yes <= n; yes++ {
			tally := NewTally(need, n)
			state := tally.State()
			for i := range n {
				if state != TallyOpen {
					break
				}
				if i < yes {
					state = tally.Yes()
				} else {
					state = tally.No()
				}
			}
			want := TallyMissed
			if yes >= need {
				want = TallyMet
			}
			if state != want {
				t.Errorf("%d of %d needed, %d say yes: state %d, want %d", need, n, yes, state, want)
			}
		}
	}
}

func TestTallyIsMissedAsSoonAsItCannotBeMet(t *testing.T) {
	tally := NewTally(2, 3)
	if tally.No() != TallyOpen || tally.No() != TallyMissed {
		t.Fatal("two refusals of three leave no quorum of two")
	}
	tally = NewTally(1, 1)
	tally.Asked()
	if tally.No() != TallyOpen || tally.Yes() != TallyMet {
		t.Fatal("a further replica that was asked can still meet the quorum")
	}
}

func TestQuorum(t *testing.T) {
	defaults := Quorum{R: 2, W: 2, Strict: Sloppy}
	if got := (Quorum{W: 3}).Or(defaults); got != (Quorum{R: 2, W: 3, Strict: Sloppy}) {
		t.Fatalf("completed to %+v", got)
	}
	for n, want := range map[int]Quorum{0: {R: 1, W: 1}, 1: {R: 1, W: 1}, 2: {R: 2, W: 2}, 3: {R: 2, W: 3}} {
		if got := (Quorum{R: 2, W: 3}).Within(n); got != want {
			t.Errorf("within %d: %+v, want %+v", n, got, want)
		}
	}
	if err := (Quorum{R: 4}).Validate(3); !errors.Is(err, ErrImpossibleQuorum) {
		t.Errorf("R of 4 among 3: %v", err)
	}
	if err := (Quorum{R: 3, W: 3}).Validate(3); err != nil {
		t.Error(err)
	}
}

func TestOverlapping(t *testing.T) {
	for n := 1; n <= 5; n++ {
		for r := 1; r <= n; r++ {
			for w := 1; w <= n; w++ {
				usual := Quorum{R: uint8(r), W: uint8(w)}
				got := usual.Overlapping(n)
				raised := got.R != usual.R || got.W != usual.W
				if int(got.R+got.W) <= n || got.Strict != Strict || got.Validate(n) != nil || raised != (r+w <= n) {
					t.Errorf("%+v of %d: %+v", usual, n, got)
				}
			}
		}
	}
}
