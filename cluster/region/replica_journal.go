package region

import (
	"math"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// ReplicaPage is a piece of the merged replica journals.
type ReplicaPage struct {
	// UpTo is where the piece ends, and Head where the journals do.
	UpTo, Head causal.Time
	// Records have the times of their writes, and can repeat.
	Records []journal.Record
	// Gap says why acknowledged writes may be in no journal at all. It is empty if there are none.
	Gap string
}

// ReadReplicaJournals returns the changes that replicas have accepted after from. With those of ReadJournal, they are
// all acknowledged writes after since, provided that fewer than W nodes have lost their journals.
func (s *Service) ReadReplicaJournals(since, from causal.Time) (ReplicaPage, error) {
	p := s.poll(question{Op: opReplicaJournal, Since: from})
	p.discard("its journal is off", func(a *answer) bool { return a.Journal.Start == 0 })
	page := ReplicaPage{UpTo: math.MaxInt64, Head: math.MaxInt64}
	for _, a := range p.answers {
		page.UpTo, page.Head = min(page.UpTo, a.UpTo), min(page.Head, a.Journal.Sealed)
	}
	for _, a := range p.answers {
		records, err := journal.Decode(a.body)
		if err != nil {
			return page, err
		}
		for _, r := range records {
			if r.Time <= page.UpTo && len(r.Changes) > 0 {
				r.Time = r.WriteTime()
				page.Records = append(page.Records, r)
			}
		}
	}
	p.discard("it has started", func(a *answer) bool { return a.Journal.Start > since })
	p.discard("its region-backlog was full", func(a *answer) bool { return a.Journal.Dropped > from })
	if err := p.require(Acknowledged); err != nil {
		return ReplicaPage{Gap: err.Error()}, nil
	}
	return page, nil
}

// selectReplicaJournal turns the replica journal on or off.
func (s *Service) selectReplicaJournal(on bool) {
	switch j := s.o.ReplicaJournal; {
	case !on:
		j.Select(nil)
	case !j.On():
		j.Select(func(object.Key) bool { return true })
		j.Restart(s.now())
	}
}

// sealReplicaJournal waits for nothing, because a replica adds a change before it acknowledges it.
func (s *Service) sealReplicaJournal() { s.o.ReplicaJournal.Seal(s.now(), s.o.Settings().Backlog) }
