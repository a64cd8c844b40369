package feed

import (
	"strings"
	"testing"
	"time"
)

// A poll stays pending while only deferred changes arrive, and its response then includes them.
func TestDeferredChangesGoWithUrgentOnes(t *testing.T) {
	o := newKeySource()
	var got []keysUpdate
	send := func(pos position) {
		runAll(o.poll(pos, time.Time{}, func(payload []byte) {
			n, _ := decodeKeysUpdate(payload)
			got = append(got, n)
		}))
	}
	start := o.at
	runAll(o.record([]Change{{Name: "before"}}, false))
	send(start)
	runAll(o.record([]Change{{Name: "behind"}}, false))
	if len(got) > 0 {
		t.Fatalf("answered without an urgent change: %v", got)
	}
	runAll(o.record([]Change{{Name: "urgent"}}, true))
	if len(got) != 1 || len(got[0].changes) != 3 {
		t.Fatalf("the answers are %v", got)
	}
	runAll(o.record([]Change{{Name: strings.Repeat("k", maxDeferred)}}, false))
	send(got[0].position)
	if len(got) != 2 || len(got[1].changes) != 1 {
		t.Errorf("%d answers after too many bytes were deferred", len(got))
	}
}
