package kind

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// groupWorld is a streamWorld in which replicas mostly compete for the same few entries.
type groupWorld struct{ *streamWorld }

func newGroupWorld(t *rapid.T) groupWorld {
	w := newStreamWorld(t)
	for range 6 {
		w.add(w.replica("writer"), true)
	}
	w.settleAll(w.check)
	return groupWorld{w}
}

func (w groupWorld) step() {
	switch r := w.replica("at"); w.int("group step", 0, 5) {
	case 0, 1:
		w.read(r, int64(w.int("count", 1, 2)))
	case 2, 3:
		w.acknowledge(r)
	case 4:
		w.join(r, w.replica("from"))
	default:
		w.streamWorld.step()
	}
	for _, r := range w.replicas {
		w.checkPending(r)
		checkIndexes(w.t, r.object)
	}
}

func TestAcknowledgedEntriesStayAcknowledged(t *testing.T) { converging(t, 10, 60, newGroupWorld) }

// checkIndexes compares what the indexes give with a scan of the pending entries.
func checkIndexes(t *rapid.T, o *object.Object) {
	if o == nil {
		return
	}
	want, all := PendingCounts{Owned: map[string]int64{}}, maps.Collect(PendingEntries(o, theGroup, StreamID{}))
	owners, owned := OwnersOf(o, theGroup), maps.Collect(ReleasedEntries(o, theGroup))
	for _, p := range all {
		if want.Total++; p.Released() {
			want.Released++
			continue
		}
		want.Owned[p.Consumer]++
		maps.Insert(owned, owners.Entries([]byte(p.Consumer), StreamID{}))
	}
	if got := owners.Counts(); !reflect.DeepEqual(got, want) || owners.Total() != want.Total {
		t.Fatalf("the counts are %v and %d, want %v", got, owners.Total(), want)
	}
	if idle := maps.Collect(ClaimOrder(o, theGroup)); !reflect.DeepEqual(owned, all) || !reflect.DeepEqual(idle, all) {
		t.Fatalf("by owner %v and by idle time %v, want %v", owned, idle, all)
	}
	ids := slices.SortedFunc(maps.Keys(all), StreamID.Compare)
	if first, last := PendingBounds(o, theGroup); len(ids) > 0 && (first != ids[0] || last != ids[len(ids)-1]) {
		t.Fatalf("the bounds of %v are %v and %v", ids, first, last)
	}
}

func pendingText(o *object.Object) string {
	var all []string
	for id, p := range PendingEntries(o, theGroup, StreamID{}) {
		all = append(all, fmt.Sprint(id.MS, p.Consumer))
	}
	return strings.Join(all, ", ")
}

// groupSteps runs steps on the entry 1-0, each in an edit of its own, with the node's number as the consumer.
func groupSteps(o *object.Object, node causal.Node, time causal.Time, steps string) *object.Object {
	id, p := StreamID{1, 0}, Pending{Consumer: fmt.Sprint(" for ", node)}
	for i, step := range strings.Fields(steps) {
		o = at(o, node, time+causal.Time(i), func(e *object.Edit) {
			switch step {
			case "read":
				d := Deliver(o, GroupOf(o, theGroup), upTo(1))
				d.Put(e, theGroup)
				d.PutPending(e, theGroup, p)
			case "claim":
				PutPending(e, theGroup, id, p)
			case "claim-twice":
				PutPending(e, theGroup, id, p)
				PutPending(e, theGroup, id, p)
			case "untagged": // a delivery or claim of a release without trailers
				e.Put(pendingName(theGroup, id), p.encode())
			case "old-copy":
				e.Put(pendingName(theGroup, id), e.Cell(pendingName(theGroup, id)).Newest().Payload)
			case "ack":
				RemovePending(e, theGroup, id)
			case "ack-second":
				RemovePending(e, theGroup, StreamID{2, 0})
			case "rewind":
				SetGroup(e, theGroup, StreamID{}, EntriesUnknown)
			}
		})
	}
	return o
}

func TestConcurrentAcknowledgement(t *testing.T) {
	for _, c := range []struct{ before, left, right, want string }{
		{"", "read", "read ack", ""},
		{"", "read claim", "read claim ack", ""},
		{"read", "claim", "ack", ""},
		{"untagged", "claim", "ack", ""},
		{"", "read", "read rewind ack", ""},
		{"", "read", "read ack rewind read ack", ""},
		{"read ack rewind", "read", "read ack", ""},
		{"", "read", "read read ack-second", "1 for 3"},
		{"read read", "claim", "ack-second", "1 for 2"},
		{"read read", "untagged", "ack-second", "1 for 2"},
		{"read read", "rewind read", "rewind read read ack-second", "1 for 3"},
		{"read claim", "old-copy", "", "1 for 1"},
		{"read", "ack rewind read", "ack", "1 for 2"},
		{"read", "ack claim-twice", "ack", "1 for 2"},
	} {
		base := at(nil, 1, 1, func(e *object.Edit) {
			xadd(1, 2)(e)
			SetGroup(e, theGroup, StreamID{}, EntriesUnknown)
		})
		base = groupSteps(base, 1, 10, c.before)
		left, right := groupSteps(base, 2, 20, c.left), groupSteps(base, 3, 30, c.right)
		for _, o := range []*object.Object{object.Join(left, right), object.Join(right, left)} {
			if got := pendingText(o); got != c.want {
				t.Errorf("%+v: %q is pending", c, got)
			}
		}
	}
}

func TestAcknowledgedEntriesLeaveNoCells(t *testing.T) {
	base := at(nil, 1, 1, func(e *object.Edit) {
		xadd(1, 2)(e)
		SetGroup(e, theGroup, StreamID{}, EntriesUnknown)
	})
	o := object.Join(groupSteps(base, 2, 20, "read claim"), groupSteps(base, 3, 30, "read ack read"))
	o = groupSteps(o, 3, 40, "ack-second")
	for name := range streamCells(o, withinGroup(pendingCells, theGroup)) {
		t.Errorf("the cell of %x is left", name)
	}
}
