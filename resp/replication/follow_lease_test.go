package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaseEndsBeforeAnotherNodeTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var held lease
		var other heartbeats
		held.grant(time.Now())
		saved := []Progress{{Node: "a"}}
		for range 10 {
			time.Sleep(beatEvery) // fake time
			held.renew(time.Now())
			saved[0].Beat++ // by a clock that is decades behind
			if !held.valid() || !other.observe(saved, "b") {
				t.Fatal("heartbeats do not keep the lease")
			}
		}
		for other.observe(saved, "b") {
			time.Sleep(reconcileEvery) // fake time
		}
		if held.renew(time.Now()); held.valid() || held.deadline().After(time.Now()) {
			t.Error("the lease outlasts the takeover")
		}
	})
}
