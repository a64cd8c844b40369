package serial

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/object"
)

// metaLog is a store's metadata. It calls written after each change.
type metaLog struct {
	Store
	entries map[string][]byte
	written func()
}

func (m *metaLog) EachMeta(_ string, visit func(string, []byte) error) (err error) {
	for name, value := range m.entries {
		err = cmp.Or(err, visit(name, value))
	}
	return err
}

func (m *metaLog) WriteMeta(name string, value []byte) error {
	m.entries[name] = slices.Clone(value)
	if value == nil {
		delete(m.entries, name)
	}
	m.written()
	return nil
}

// slotVotes is the counters of the promise and of the accepted entry, for each of a few slots.
type slotVotes [6][2]uint64

func votesOf(all *registers) (votes slotVotes) {
	for slot := range votes {
		r, _ := all.get(object.Slot(slot))
		votes[slot] = [2]uint64{r.promised.counter, r.accepted.ballot.counter}
	}
	return votes
}

// TestRowsActAsSlots checks that rows vote as one register for each slot would, however the slots are grouped, and that
// a crash after any write loses no earlier vote.
func TestRowsActAsSlots(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var before, want slotVotes
		all, store := &registers{}, &metaLog{entries: map[string][]byte{}}
		reload := func() slotVotes {
			again := &registers{}
			if err := again.load(&metaLog{entries: maps.Clone(store.entries), written: func() {}}, ""); err != nil {
				t.Fatal(err)
			}
			return votesOf(again)
		}
		store.written = func() {
			for slot, got := range reload() {
				if got != before[slot] && got != want[slot] {
					t.Fatalf("after a crash slot %d has %v, want %v or %v", slot, got, before[slot], want[slot])
				}
			}
		}
		_ = all.load(store, "") // it is empty
		for i := range uint64(12) {
			b := ballot{counter: i + rapid.Uint64Range(1, 4).Draw(t, "counter")}
			q := &voteRequest{phase: phase(rapid.IntRange(0, 2).Draw(t, "phase")), ballot: b, entry: &entry{ballot: b}}
			var slots []object.Slot
			before = want
			granted, mask := true, rapid.IntRange(1, 1<<len(want)-1).Draw(t, "slots")
			for slot, v := range before {
				if mask>>slot&1 == 1 {
					after, ok := register{ballot{counter: v[0]}, &entry{ballot: ballot{counter: v[1]}}}.decide(q)
					want[slot] = [2]uint64{after.promised.counter, after.accepted.ballot.counter}
					slots, granted = append(slots, object.Slot(slot)), granted && ok
				}
			}
			if !granted {
				want = before
			}
			got := all.vote(slots, q, time.Time{})
			if got.granted != granted || votesOf(all) != want || reload() != want ||
				len(store.entries) != len(all.rows()) {
				t.Fatalf("granted %t, %v, stored %v; want %t, %v", got.granted, votesOf(all), reload(), granted, want)
			}
		}
	})
}

func TestGroupWithClosedSlotIsClosed(t *testing.T) {
	closed := ballot{}.nextEpoch()
	rows := []*row{{register: register{promised: closed}}, {register: register{promised: closed.reopened()}}}
	if got := promiseOf(rows); !got.closed() || got.compare(closed.reopened()) <= 0 {
		t.Errorf("the promise is %v", got)
	}
}
