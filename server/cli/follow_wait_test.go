package cli

import (
	"strings"
	"testing"
)

func TestObstaclesOfACopyThatHasNotCaughtUp(t *testing.T) {
	for want, m := range map[string]followedRedis{
		"":                 {Phase: "stream", Offset: 1, Received: 2},
		"refused":          {Phase: "connecting", Error: "refused"},
		"does not confirm": {Phase: "stream", Offset: 2, Received: 2},
	} {
		result := followResult{Masters: []followedRedis{m}}
		if got := result.obstacle(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%+v: %q, want %q", m, got, want)
		}
	}
}
