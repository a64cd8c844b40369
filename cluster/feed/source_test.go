package feed

import (
	"strings"
	"testing"
	"time"
)

// A follower's question stays at the source while only deferred changes come, and then carries them along.
func TestDeferredChangesGoWithUrgentOnes(t *testing.T) {
	o := newSource()
	var got []news
	ask := func(knows position) {
		call(o.ask(knows, time.Time{}, func(payload []byte) {
			n, _ := decodeNews(payload)
			got = append(got, n)
		}))
	}
	start := o.at
	call(o.note([]Change{{Name: "before"}}, false))
	ask(start)
	call(o.note([]Change{{Name: "behind"}}, false))
	if len(got) > 0 {
		t.Fatalf("answered without an urgent change: %v", got)
	}
	call(o.note([]Change{{Name: "urgent"}}, true))
	if len(got) != 1 || len(got[0].changes) != 3 {
		t.Fatalf("the answers are %v", got)
	}
	call(o.note([]Change{{Name: strings.Repeat("k", maxDeferred)}}, false))
	ask(got[0].position)
	if len(got) != 2 || len(got[1].changes) != 1 {
		t.Errorf("%d answers after too many bytes were deferred", len(got))
	}
}
