package region

import (
	"cmp"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A replica's side of apply.go.

// errFenced refuses changes that could bring back a key whose tombstone has been reaped since they were read.
var errFenced = errors.New("the changes are from a removed region, or older than the checkpoint")

// group is consecutive records that share a commit. If one has several changes, the group is a transaction, and its
// keys are distinct.
type group struct {
	tasks           []*engine.Task
	index           map[object.Key]int
	atomic, repeats bool
}

// groupSize bounds the changes of a group with several records, because clients wait for its commit.
const groupSize = 64

func (g *group) accepts(r *journal.Record) bool {
	repeats := g.repeats || slices.ContainsFunc(r.Changes, func(c journal.Change) bool {
		_, has := g.index[c.Key]
		return has
	})
	return len(g.tasks) < groupSize && !(repeats && (g.atomic || len(r.Changes) > 1))
}

func (g *group) add(m *journal.Merge) {
	_, has := g.index[m.Key]
	g.repeats, g.index[m.Key] = g.repeats || has, len(g.tasks)
	g.tasks = append(g.tasks, &m.Task)
}

// Run implements engine.Func.
func (g *group) Run(access *engine.Access) {
	for _, t := range g.tasks {
		t.Func.Run(access)
	}
}

// commit runs the group, and empties it. A change for which there is no space fails only its own task or transaction.
func (g *group) commit(store *engine.Store) (err error) {
	ended, finished := make(chan struct{}), true
	if g.atomic {
		part := func(key object.Key) int { return g.index[key] }
		txn := &engine.Txn{Tasks: g.tasks, Func: g, Part: part, Keys: len(g.tasks)}
		finished = store.Transact(txn, func() { close(ended) })
	} else if len(g.tasks) > 0 {
		finished = store.Do(g.tasks, func() { close(ended) })
	}
	if !finished {
		<-ended
	}
	for _, t := range g.tasks {
		if !errors.Is(t.Err, engine.ErrDiskFull) {
			err = cmp.Or(err, t.Err)
		}
	}
	clear(g.index)
	*g = group{index: g.index}
	return err
}

// merge applies another region's records to the store in order, each atomically. It returns the indexes of the changes
// that build on something that the store lacks, or for which it has no space.
func (s *Service) merge(source string, body []byte) (gaps []int, err error) {
	records, err := journal.Decode(body)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	check := func() error {
		_, known := s.topology.Load().other(source)
		fence := s.checkpoint.positions()[source].Complete.Mark.Time
		if !known || (records[0].Time <= fence && !mutant.Breaks("region-unfenced")) {
			return errFenced
		}
		return nil
	}
	var all []*journal.Merge
	g := group{index: map[object.Key]int{}}
	for _, r := range records {
		// On a full disk, one refusal would fail all records that share a transaction, deletes included.
		if !g.accepts(&r) || (s.o.Store.DiskNearlyFull() && (g.atomic || len(r.Changes) > 1)) {
			if err := g.commit(s.o.Store); err != nil {
				return nil, err
			}
		}
		if s.o.ReplicaJournal.On() {
			s.o.ReplicaJournal.Add(journal.Received, slices.Clone(r.Changes))
		}
		g.atomic = g.atomic || len(r.Changes) > 1
		for _, c := range r.Changes {
			m := journal.NewMerge(c)
			m.Check = check
			s.watchExpiry(m)
			all = append(all, m)
			g.add(m)
		}
	}
	err = g.commit(s.o.Store)
	for i, m := range all {
		s.publishExpiry(m)
		if m.Gap || m.Err != nil {
			gaps = append(gaps, i)
		}
	}
	return gaps, err
}
