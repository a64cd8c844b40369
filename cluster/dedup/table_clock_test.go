package dedup

import (
	"testing"
	"time"
)

// Shards read the clock before they get to the table, so their times arrive out of order.
func TestAnEarlierTimeExpiresNothing(t *testing.T) {
	const start, lifetime = 1_000_000, 10_000
	for _, back := range []int64{1, 5 * lifetime} {
		table := New(lifetime*time.Millisecond, time.Minute)
		id := func(number int) RequestID { return RequestID{Origin: 1, Number: uint64(number)} }
		for number, now := range []int64{0, lifetime - 1, lifetime, lifetime - back} {
			table.Record(id(number), nil, start+now)
		}
		if !table.Holds(id(1)) {
			t.Errorf("%d ms back: a recent effect is forgotten", back)
		}
		table.Record(id(4), nil, start+2*lifetime-back+1)
		if table.Holds(id(1)) {
			t.Errorf("%d ms back: it outlasts the next generation", back)
		}
	}
}
