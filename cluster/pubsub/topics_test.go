package pubsub

import (
	"fmt"
	"testing"
	"testing/synctest"
)

func TestPatternsOfSeveralNodesCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 1, 3)
		for node, patterns := range [][]string{{"a*", "b*"}, {"b*", "c*", ""}, {"c*", "d*"}} {
			for _, pattern := range patterns {
				w.subscribe(node, &Subscriber{}, Pattern, pattern)
			}
		}
		for node := range 3 {
			if n := w.node(node).AllPatterns(t.Context()); n != 5 {
				t.Errorf("node %d counts %d patterns, want 5", node, n)
			}
		}
	})
}

func TestOwnPatternsAreCountedWithoutListingThem(t *testing.T) {
	s := newHarness(t, 1, 1).node(0)
	for i := range 1000 {
		s.Subscribe(&Subscriber{}, Pattern, fmt.Sprint(i, "*"))
	}
	n := 0
	if allocations := testing.AllocsPerRun(5, func() { n = s.AllPatterns(t.Context()) }); n != 1000 || allocations > 3 {
		t.Errorf("%d patterns, %v allocations", n, allocations)
	}
}
