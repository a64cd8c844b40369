package rebalance

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// censusOf has a letter for each node: u is up, i is up but incomplete, d is down, D is down and has a disk, j is down
// while joining, g is being removed, and r is removed.
func censusOf(nodes string) census {
	var records []membership.Record
	alive := map[ring.NodeID]bool{}
	states := map[rune]ring.State{'j': ring.Joining, 'g': ring.Removing, 'r': ring.Removed}
	for i, letter := range nodes {
		r := membership.Record{ID: ring.NodeID(strconv.Itoa(i)), State: ring.Member, Replicas: 3}
		if state, ok := states[letter]; ok {
			r.State = state
		}
		r.InMemory, r.Incomplete, alive[r.ID] = letter != 'D', letter == 'i', strings.ContainsRune("ui", letter)
		records = append(records, r)
	}
	return takeCensus(records, func(id ring.NodeID) bool { return alive[id] })
}

func TestOnlyInMemoryNodesAreRemoved(t *testing.T) {
	if got, want := censusOf("uidDjgr").down, []ring.NodeID{"2", "4"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestObstacles(t *testing.T) {
	store, cache, minority := AutoRemoval{}, AutoRemoval{Evicts: true}, AutoRemoval{AnyMinority: true}
	for _, c := range []struct {
		nodes  string
		r, w   uint8
		policy AutoRemoval
		want   error
	}{
		{"uud", 2, 2, store, nil},
		{"uudrr", 2, 2, store, nil},
		{"uuud", 2, 2, cache, nil},
		{"uuud", 2, 2, store, errMayNotFit},
		{"uuuuj", 1, 1, store, nil},
		{"uud", 1, 1, cache, errMayLoseWrites},
		{"uid", 2, 2, cache, errMayLoseWrites},
		{"uuudd", 2, 2, cache, errMayLoseWrites},
		{"uuudd", 1, 3, cache, errMayLoseWrites},
		{"uuudD", 2, 2, cache, errMayLoseWrites},
		{"uuudg", 2, 2, cache, errMayLoseWrites},
		{"uuudd", 1, 1, minority, nil},
		{"uud", 1, 3, minority, errTooFewForRW},
		{"uud", 3, 1, minority, errTooFewForRW},
		{"ud", 1, 1, minority, errNoMajority},
		{"uudd", 2, 2, minority, errNoMajority},
	} {
		if got := c.policy.obstacle(censusOf(c.nodes), ring.Quorum{R: c.r, W: c.w}); !errors.Is(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestAnOutageBeginsAgainWhenNodesComeOrGo(t *testing.T) {
	var o outage
	for second, step := range []struct {
		nodes  string
		lasted time.Duration
	}{
		{"uuu", 0}, {"uuu", 0}, {"udd", 0}, {"udd", 1}, {"uud", 0}, {"uud", 1}, {"uud", 2}, {"udu", 0}, {"udD", 0},
		{"udD", 1}, {"udu", 0},
	} {
		if got := o.observe(censusOf(step.nodes), time.Unix(int64(second), 0)); got != step.lasted*time.Second {
			t.Errorf("second %d, %s: %v", second, step.nodes, got)
		}
	}
}

func TestWhenARemovalIsDue(t *testing.T) {
	for _, c := range []struct {
		after, lasted time.Duration
		urgent, want  bool
	}{
		{60, 59, false, false}, {60, 60, false, true}, {60, 5, true, false}, {60, 6, true, true}, {0, 99, true, false},
	} {
		if got := (AutoRemoval{After: c.after, Urgent: c.urgent}).due(c.lasted); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
