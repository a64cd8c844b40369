package cli

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/region"
)

func TestProblemsOfLinks(t *testing.T) {
	for want, l := range map[string]regionLink{
		"":                          {Name: "us", State: region.StateStreaming, Lag: 100, Unconfirmed: 200},
		"the link from us is down":  {Name: "us", State: region.StateDown},
		"the link with us lags 20s": {Name: "us", State: region.StateStreaming, Unconfirmed: 20_000},
	} {
		s := regionStatus{Links: []regionLink{l}}
		if got := errorText(s.problem()); got != want {
			t.Errorf("%+v: %q, want %q", l, got, want)
		}
	}
}

func TestARegionIsBeingRemovedUntilItSaysSo(t *testing.T) {
	for state, want := range map[string]bool{
		region.StateLoading: true, region.StateLeaving: true, region.StateRemoved: false,
	} {
		if s := (regionStatus{Name: "us", State: state}); s.isRemoving("us") != want {
			t.Errorf("%s: %v", state, !want)
		}
	}
}
