package region

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

const (
	// pageBytes is about the most that a node returns from its journal or its store at a time, and pageVisits how many
	// objects it looks at for that.
	pageBytes, pageVisits = 512 << 10, 50_000
	// largeObject is the size from which a scan lists only an object's context.
	largeObject = 32 << 10
)

// endCursor follows the last slot.
var endCursor = engine.Cursor{Slot: object.Slots}

func compareCursors(a, b engine.Cursor) int {
	return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.At, b.At))
}

// Serve answers a request from another node of this region. It may block.
func (s *Service) Serve(request []byte) (reply []byte, err error) {
	var q question
	if q.body, err = decode(request, &q); err != nil {
		return nil, err
	}
	a, err := s.answer(&q)
	if err != nil || q.Op == opProgress {
		return nil, err
	}
	return encode(a, a.body), nil
}

func (s *Service) answer(q *question) (a *answer, err error) {
	_ = s.o.Store.ObserveTime(q.Clock) // a clock that is too far ahead is not followed
	a = &answer{Topology: s.topology.Load().digest, Journal: s.o.Journal.Extent()}
	switch q.Op {
	case opClock:
	case opStatus:
		a.Positions, a.Name, a.Address = s.checkpoint.positions(), s.o.Settings().Name, s.address()
		a.Keys, a.Tombstones, a.NextID = s.o.Store.LiveKeys(), s.o.Store.Tombstones(nil), s.nextID
	case opJournal:
		s.seal()
		a.body, a.UpTo, a.Journal = s.o.Journal.Read(q.Since, pageBytes)
	case opReplicaJournal:
		s.sealReplicaJournal()
		a.body, a.UpTo, a.Journal = s.o.ReplicaJournal.Read(q.Since, pageBytes)
	case opScan:
		err = s.readSettled(a, func() error { return s.scanStore(q, a) })
	case opFetch:
		err = s.readSettled(a, func() error { return eachKey(q, a, s.addObject) })
	case opDigests:
		err = cmp.Or(eachKey(q, a, s.addDigest), s.o.Store.Sync())
	case opMatch:
		err = s.findMoved(q.Rule, a)
	case opApply:
		a.Gaps, err = s.merge(q.Source, q.body)
		a.Full = s.o.Store.DiskNearlyFull()
	case opCopy:
		err = eachKey(q, a, func(key object.Key, _ *answer) error {
			return s.o.Copy(s.o.Peers.Context(), ring.NodeID(q.Source), key)
		})
	case opSync:
		err = s.o.Store.Sync()
	case opSave:
		err = s.checkpoint.save(q.Positions)
	case opProgress:
		s.progress.update(q.Links)
	default:
		err = fmt.Errorf("unknown request %q", q.Op)
	}
	s.describe(a)
	return a, err
}

// describe fills in the state of this node.
func (s *Service) describe(a *answer) {
	table := s.o.Peers.Ring()
	a.Clock, a.Ring, a.Unreachable = s.now(), table.Version(), s.unreachable()
	a.Generation = s.o.Peers.Generation()
	// Messages of this node's last run may still arrive at others, and it may yet learn of writes to roll back.
	restarted := len(table.Nodes()) > 1 && time.Since(s.started) < s.timeout()
	a.Unsettled = a.Unsettled || restarted || s.o.Peers.NeedsBootstrap() || s.o.Coordinator.RollingBack()
}

func (s *Service) unreachable() (nodes []ring.NodeID) {
	for _, node := range s.o.Peers.Ring().Nodes() {
		if !s.o.Peers.IsReachable(node.ID) {
			nodes = append(nodes, node.ID)
		}
	}
	return nodes
}

// readSettled reads the store, and marks the answer if a write that it has seen may be rolled back.
func (s *Service) readSettled(a *answer, read func() error) error {
	c := s.o.Coordinator
	rolledBack, doubted := c.Stats.RolledBack.Load(), c.AnyInDoubt()
	if err := read(); err != nil || len(a.body) == 0 {
		return err
	}
	ended := s.awaitWrites(s.timeout())
	a.Unsettled = doubted || !ended || c.AnyInDoubt() || c.Stats.RolledBack.Load() != rolledBack
	return nil
}

func (a *answer) add(key object.Key, form journal.Form, encoding []byte) {
	change := journal.Change{Key: key, Form: form, Encoding: encoding}
	a.body = journal.Append(a.body, journal.Record{Changes: []journal.Change{change}})
}

func (s *Service) scanStore(q *question, a *answer) error {
	scan, t := s.o.Store.Scan, s.topology.Load()
	if q.Hints {
		scan = s.o.Store.ScanHintObjects
	}
	a.Next = endCursor
	visits, last := 0, q.From
	return scan(nil, q.From, func(at engine.Cursor, key object.Key, o *object.Object) bool {
		if (len(a.body) >= pageBytes || visits >= pageVisits) && at != last {
			a.Next = at
			return false
		}
		visits, last = visits+1, at
		switch {
		case o.Context.Newest() <= q.Since || !t.isShared(key):
		case o.Size() > largeObject && !q.Hints:
			a.add(key, journal.ContextOnly, causal.AppendContext(nil, o.Context))
		default:
			a.add(key, journal.Whole, object.Append(nil, o))
		}
		return true
	})
}

func eachKey(q *question, a *answer, visit func(object.Key, *answer) error) error {
	changes, err := changesOf(q.body)
	for i := 0; err == nil && i < len(changes); i++ {
		err = visit(changes[i].Key, a)
	}
	return err
}

// addObject adds a key's hint and its object. An object that is too large for a message is listed by its context.
func (s *Service) addObject(key object.Key, a *answer) error {
	hint, err := s.o.Store.Hint(key)
	if err != nil {
		return err
	}
	if hint != nil {
		a.add(key, journal.Whole, object.Append(nil, hint))
	}
	snapshot, err := s.o.Store.Snapshot(key)
	if err != nil {
		return err
	}
	switch o := snapshot.Object; {
	case o == nil:
	case s.o.Store.InPages(o):
		a.add(key, journal.ContextOnly, causal.AppendContext(nil, o.Context))
	default:
		a.add(key, journal.Whole, object.Append(nil, o))
	}
	return snapshot.Close()
}

// unapplied stands in for the digest of a key that may have writes outside the store.
const unapplied = causal.Digest(1)

func (s *Service) addDigest(key object.Key, a *answer) error {
	digest, err := s.o.Store.Digest(key)
	if s.o.Unapplied(key) {
		digest = unapplied
	}
	a.Digests = append(a.Digests, digest)
	return err
}

// findMoved adds one key whose placement a rule would change.
func (s *Service) findMoved(rule Rule, a *answer) error {
	old := s.topology.Load().rules
	next := old.with(rule)
	return s.o.Store.Scan(nil, engine.Cursor{}, func(_ engine.Cursor, key object.Key, o *object.Object) bool {
		if !o.Tombstone() && next.of(key.Name) != old.of(key.Name) {
			a.body = encodeKeys(key)
		}
		return a.body == nil && s.o.Peers.Context().Err() == nil
	})
}
