package serial

import "testing"

func TestMailboxReleasesItsCaller(t *testing.T) {
	const items = 10 * inlineRounds
	var m mailbox[int]
	next := 0
	refill := func(batch []int) {
		if len(batch) != 1 || batch[0] != next {
			t.Fatalf("got %v, want %d", batch, next)
		}
		if next++; next < items && m.add(next) {
			t.Fatal("a second consumer would start")
		}
	}
	m.add(0)
	rest := m.consume(refill)
	if next != inlineRounds || len(rest) != 1 {
		t.Errorf("the caller has run %d items, and leaves %v", next, rest)
	}
	if m.consumeAll(rest, refill); next != items || m.busy() {
		t.Errorf("%d of %d items have run", next, items)
	}
}
