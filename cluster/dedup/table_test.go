package dedup

import (
	"fmt"
	"testing"
	"time"
)

func requestID(number uint64, attempt uint8) RequestID {
	return RequestID{Origin: 7, Number: number, Attempt: attempt}
}

// TestVotes checks that a store accepts the effect of one attempt only, and none earlier than the one it has promised.
func TestVotes(t *testing.T) {
	type step struct {
		do      string // "take", "claim" or "lose"
		attempt uint8
		want    string
	}
	for name, steps := range map[string][]step{
		"the first attempt arrives in time": {{"take", 0, "true"}, {"claim", 1, "held :1"},
			{"take", 1, "false"}, {"take", 0, "true"}},
		"it arrives late": {{"claim", 1, "free"}, {"take", 0, "false"}, {"take", 1, "true"},
			{"take", 0, "false"}},
		"the second is late as well": {{"claim", 1, "free"}, {"claim", 2, "free"},
			{"take", 1, "false"}, {"take", 2, "true"}},
		"claims overtake each other": {{"claim", 2, "free"}, {"claim", 1, "later"}, {"take", 2, "true"},
			{"claim", 1, "later"}, {"claim", 3, "held :1"}},
		"a change that was rolled back": {{"take", 0, "true"}, {"lose", 0, ""}, {"claim", 1, "free"},
			{"take", 0, "false"}},
	} {
		t.Run(name, func(t *testing.T) {
			table := New(time.Second, time.Minute)
			for i, s := range steps {
				got := ""
				switch s.do {
				case "take":
					admits := table.Admits(requestID(1, s.attempt))
					got = fmt.Sprint(admits)
					if admits {
						table.Record(requestID(1, s.attempt), []byte(":1"), 0)
					}
				case "lose":
					table.Forget(requestID(1, s.attempt))
				case "claim":
					a, reply := table.Prepare(requestID(1, s.attempt), 0)
					if got = [...]string{Free: "free", Held: "held", Later: "later"}[a]; a == Held {
						got += " " + string(reply)
					}
				}
				if got != s.want {
					t.Fatalf("step %d, %s by attempt %d: %s, want %s", i, s.do, s.attempt, got, s.want)
				}
			}
		})
	}
}

// TestMemory checks that effects and their replies last at least one lifetime and at most two, and that promises have
// their own lifetime.
func TestMemory(t *testing.T) {
	table := New(time.Second, time.Minute)
	table.Prepare(requestID(99, 3), 0)
	for now := int64(0); now < 10_000; now += 10 {
		n := uint64(now/10) * stripes * pageNumbers
		table.Record(requestID(n, 0), fmt.Append(nil, n), now)
		for _, age := range []int64{0, 10, 500, 990} {
			if age > now {
				continue
			}
			old := uint64((now-age)/10) * stripes * pageNumbers
			if a, reply := table.Prepare(requestID(old, 1), now); a != Held || string(reply) != fmt.Sprint(old) {
				t.Fatalf("after %d ms: %v %q, want the reply %d", age, a, reply, old)
			}
		}
	}
	if a, _ := table.Prepare(requestID(0, 1), 10_000); a != Free {
		t.Errorf("an effect of 10 lives ago: %v, want it forgotten", a)
	}
	if table.Admits(requestID(99, 2)) {
		t.Error("a promise is forgotten with the effects")
	}
}

// TestUnknownReply checks that an effect is held even if its reply is unknown.
func TestUnknownReply(t *testing.T) {
	table := New(time.Second, time.Minute)
	table.Record(requestID(1, 0), nil, 0)
	if a, reply := table.Prepare(requestID(1, 1), 0); a != Held || reply != nil {
		t.Errorf("claim: %v %q, want held without a reply", a, reply)
	}
}
