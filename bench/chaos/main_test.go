//go:build linux

package main

import (
	"slices"
	"testing"
	"time"
)

func TestAPlanForLibrariesOnThreeNodes(t *testing.T) {
	o := options{clients: "clients", three: true, seed: 1, duration: time.Hour}
	p, err := o.plan()
	if err != nil || p.nodes != 3 || len(p.rounds) < 100 {
		t.Fatalf("the plan is %+v, %v", p, err)
	}
	for _, r := range p.rounds {
		for _, f := range r.faults {
			changesRing := slices.Contains([]string{"join", "leave", "remove", "replace"}, f.kind)
			if changesRing || f.kind == "roll back" || slices.ContainsFunc(f.nodes, func(i int) bool { return i > 2 }) {
				t.Errorf("it has the fault %s", f)
			}
		}
	}
	for _, o.faults = range []string{"join", "roll back", "flood"} {
		if _, err := o.plan(); err == nil {
			t.Errorf("-faults %s is accepted", o.faults)
		}
	}
}
