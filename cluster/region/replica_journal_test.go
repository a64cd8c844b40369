package region_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/causal"
)

// archive starts the journals for a continuous backup, and returns a time from which they are complete.
func (s *site) archive() causal.Time {
	regions := s.Nodes[s.first()].Regions()
	err := regions.SetArchived(true)
	time.Sleep(time.Second) // fake time
	batch, _, failed := regions.ReadJournal(0)
	if err := errors.Join(err, failed); err != nil {
		s.w.t.Fatal(err)
	}
	return batch.UpTo.Time
}

// wantReplicated checks that the replica journals have no gap, and a value.
func (s *site) wantReplicated(since causal.Time, value string) {
	time.Sleep(time.Second) // fake time
	page, err := s.Nodes[s.first()].Regions().ReadReplicaJournals(since, since)
	if err != nil || page.Gap != "" || !bytes.Contains(journal.Append(nil, page.Records...), []byte(value)) {
		s.w.t.Errorf("the replica journals lack %q: %+v, %v", value, page, err)
	}
}

func TestReplicaJournalHasHints(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.start(5, func(c *clustertest.Config) { c.HintRate = 0 })
		since, primaries := a.archive(), a.primaries("k")
		away := []string{a.Nodes[primaries[1]].Host, a.Nodes[primaries[2]].Host}
		others := slices.DeleteFunc(a.hosts(), func(host string) bool { return slices.Contains(away, host) })
		w.net.Partition(memnet.Reset, away, others)
		time.Sleep(time.Second) // fake time
		if got := a.at(primaries[0], "SET k only-in-hints"); got != "OK" {
			w.t.Fatal(got)
		}
		a.kill(100, primaries[0])
		w.net.HealAll()
		time.Sleep(5 * time.Second) // fake time
		a.wantReplicated(since, "only-in-hints")
	})
}

func TestReplicaJournalHasOtherRegions(t *testing.T) {
	for lost := range 3 { // one of them runs the link
		simulate(t, func(w *world) {
			a, b := w.linked(3), w.linked(1)
			since := a.archive()
			b.expect("SET k from-elsewhere", "OK")
			a.receive(b)
			a.kill(100, lost)
			a.wantReplicated(since, "from-elsewhere")
		})
	}
}

// A new leader journals the last two entries again. In one record, a restore would have the later write too early.
func TestTakeoverKeepsTheTimesOfWrites(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.start(3, func(c *clustertest.Config) { c.SerialKeys = []string{"*"} })
		since, leader := a.archive(), a.coordinator("k")
		a.expect("SET {k}1 earlier", "OK")
		time.Sleep(10 * time.Millisecond) // fake time
		between := causal.TimeAt(time.Now().UnixMilli())
		time.Sleep(10 * time.Millisecond) // fake time
		a.expect("SET {k}2 later", "OK")
		a.kill(100, leader)
		a.expect("GET {k}2", "later")
		a.wantReplicated(since, "later")

		regions := a.Nodes[a.first()].Regions()
		_, records, err := regions.ReadJournal(since)
		page, failed := regions.ReadReplicaJournals(since, since)
		if err := errors.Join(err, failed); err != nil {
			w.t.Fatal(err)
		}
		for _, r := range append(records, page.Records...) {
			if bytes.Contains(journal.Append(nil, r), []byte("later")) && r.WriteTime() < between {
				w.t.Errorf("the later write is in a record of %s", r.WriteTime().Wall())
			}
		}
	})
}

// A leader's write is delayed until another node has taken over, and both acceptors then refuse it.
func TestARejectedRoundLeavesNoGap(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.start(3)
		since, leader := a.archive(), a.coordinator("k")
		a.at(leader, "INCR k")
		w.net.Partition(memnet.Silent, []string{a.Nodes[leader].Host}, slices.Delete(a.hosts(), leader, leader+1))
		delayed := make(chan string)
		go func() { delayed <- a.at(leader, "INCR k") }()
		overtaking := a.at((leader+1)%3, "INCR k")
		w.net.HealAll()
		if last := <-delayed; !strings.HasSuffix(overtaking, "2") || !strings.HasSuffix(last, "3") {
			w.t.Fatalf("the replies are %s and %s", overtaking, last)
		}
		time.Sleep(time.Second) // fake time
		batch, records, err := a.Nodes[leader].Regions().ReadJournal(since)
		if err != nil || batch.Omitted != "" || len(records) < 3 {
			w.t.Errorf("%d records, the gap %q, %v", len(records), batch.Omitted, err)
		}
	})
}
