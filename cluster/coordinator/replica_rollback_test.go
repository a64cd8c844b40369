package coordinator

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// latePeers are replicas that receive an object at some time, or are down until then.
type latePeers struct {
	noPeers
	object *object.Object
	after  time.Time
	away   bool
}

func (p latePeers) Reach(string) (bool, time.Duration) {
	return !p.away || time.Now().After(p.after), 0
}

func (p latePeers) CallParts(_ string, _ uint8, _ uint64, _ [][]byte, _ time.Duration, done func(transport.Reply)) {
	o := &object.Object{}
	if time.Now().After(p.after) {
		o = p.object
	}
	done(transport.Reply{Status: StatusOK, Payload: wire.AppendBytes([]byte{digestDiffer}, object.Append(nil, o))})
}

// run runs functions on a store, in order.
func run(t *testing.T, s *engine.Store, key object.Key, funcs ...funcOf) {
	t.Helper()
	for _, fn := range funcs {
		task, done := &engine.Task{Slot: key.Slot(), Func: fn}, make(chan struct{})
		if !s.Do([]*engine.Task{task}, func() { close(done) }) {
			<-done
		}
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
}

// wantTwo checks that the store has what sampleChange leaves, and nothing of its own.
func wantTwo(t *testing.T, s *engine.Store, key object.Key) {
	t.Helper()
	if got, err := s.Get(key); err != nil || string(got.Cell("\x01").Newest().Payload) != "two" {
		t.Errorf("the store has %+v, %v", got, err)
	}
}

const otherNode = ring.NodeID("1123456789abcdef0123456789abcdef01234567")

// TestRollbackWaitsForOthers checks that a rollback waits until the other replicas have a third node's changes. On slow
// links that takes longer than the request timeout.
func TestRollbackWaitsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		key, theirs, _ := sampleChange()
		c.Peers = latePeers{object: theirs, after: time.Now().Add(3 * c.Settings().Timeout)}
		run(t, c.Store, key,
			func(access *engine.Access) { access.Merge(key, theirs) },
			func(access *engine.Access) { access.Edit(key).Put("\x01", []byte("void")) })
		err := c.replica.rollBack(&rollback{key: key, reqID: sampleID, replicas: []ring.NodeID{c.Self, otherNode}})
		if err != nil {
			t.Errorf("it was not taken back: %v", err)
		}
		wantTwo(t, c.Store, key)
	})
}

// TestOrphanOfAnEarlierRun checks that a restarted store responds InDoubt for a key that it changed just before, until
// it has rolled back what no other replica has. Long after the restart no key is in doubt.
func TestOrphanOfAnEarlierRun(t *testing.T) {
	dir := t.TempDir()
	key, theirs, _ := sampleChange()
	untouched := object.Key{Name: "untouched"}
	synctest.Test(t, func(t *testing.T) {
		run(t, standaloneOn(t, dir).Store, key,
			func(access *engine.Access) { access.Edit(key).Put("\x01", []byte("left behind")) })
	})
	synctest.Test(t, func(t *testing.T) {
		c := standaloneOn(t, dir)
		if c.replica.mayHaveOrphan(key) {
			t.Error("the only replica of a key is not sure of its last change")
		}
		nodes := []ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}
		c.Ring = func() *ring.Table { return ring.Build(nodes, 16, 2) }
		settings := c.Settings()
		settings.HedgeDelay, settings.Timeout = 100*time.Millisecond, 2*time.Second
		c.Settings = func() Settings { return settings }
		c.Peers = latePeers{object: theirs, after: time.Now().Add(time.Second), away: true}
		for range 2 {
			if !c.replica.mayHaveOrphan(key) || c.replica.mayHaveOrphan(untouched) {
				t.Error("the store is sure of its last change, or not sure of what it has not changed")
			}
		}
		c.Store.SetSync(engine.SyncNever)
		time.Sleep(2 * time.Second) // of the bubble's fake clock
		if c.replica.mayHaveOrphan(key) {
			t.Error("the store is not sure although it has given up its change")
		}
		if !c.Store.Synced(c.Store.SyncMark()) {
			t.Error("the rollback is not on disk")
		}
		wantTwo(t, c.Store, key)
	})
}

type funcOf func(*engine.Access)

func (f funcOf) Run(access *engine.Access) { f(access) }

// supersedingPeers are replicas that take no change, for another attempt at the command has run.
type supersedingPeers struct{ latePeers }

func (supersedingPeers) SpeaksV20(string) bool { return true }

func (p supersedingPeers) CallParts(
	id string, kind uint8, ring uint64, parts [][]byte, timeout time.Duration, done func(transport.Reply),
) {
	if kind == KindReplicate {
		done(transport.Reply{Status: StatusOK, Payload: []byte{replicaSuperseded}})
		return
	}
	p.latePeers.CallParts(id, kind, ring, parts, timeout, done)
}

// TestWhatIsAcknowledgedAloneStays checks that with W=1 a change stays although the other replica has another
// attempt's. With W=2 it is rolled back.
func TestWhatIsAcknowledgedAloneStays(t *testing.T) {
	for w, want := range map[uint8]string{1: "new", 2: "two"} {
		synctest.Test(t, func(t *testing.T) {
			c := standalone(t)
			nodes := []ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}
			c.Ring = func() *ring.Table { return ring.Build(nodes, 16, 2) }
			key, theirs, _ := sampleChange()
			c.Peers = supersedingPeers{latePeers{object: theirs}}
			command := &Command{
				RequestID: sampleID, Args: [][]byte{[]byte("set"), []byte(key.Name), []byte("new")}, FirstKey: 1,
				LastKey: 1, KeyStep: 1, Slot: key.Slot(), DB: key.DB,
				Mode: Write, Quorum: ring.Quorum{R: 1, W: w, Strict: ring.Strict},
			}
			done := make(chan struct{})
			if !c.Execute([]*Command{command}, func() { close(done) }) {
				<-done
			}
			if acknowledged := command.Err == nil; acknowledged != (w == 1) {
				t.Errorf("W=%d: %v", w, command.Err)
			}
			time.Sleep(time.Minute) // of the bubble's fake clock, for the rollback
			if got, err := c.Store.Get(key); err != nil || string(got.Cell("\x01").Newest().Payload) != want {
				t.Errorf("W=%d: the store has %+v, %v", w, got, err)
			}
		})
	}
}

// refusingPeers take no change, and say so a moment later. They hold the effect of a later attempt.
type refusingPeers struct{ supersedingPeers }

func (p refusingPeers) CallParts(
	id string, kind uint8, ring uint64, parts [][]byte, timeout time.Duration, done func(transport.Reply),
) {
	switch kind {
	case KindReplicate:
		time.AfterFunc(time.Millisecond, func() { done(transport.Reply{Err: transport.ErrLost}) })
	case KindReserve:
		done(transport.Reply{Status: StatusOK, Payload: wire.AppendBytes([]byte{byte(dedup.Later)}, "")})
	default:
		p.supersedingPeers.CallParts(id, kind, ring, parts, timeout, done)
	}
}

// A submitter may reuse its command as soon as it is done. A failed change must still be rolled back.
func TestRollbackNeedsNothingOfTheCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		table := ring.Build([]ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}, 16, 2)
		c.Ring = func() *ring.Table { return table }
		key, theirs, _ := sampleChange()
		c.Peers = refusingPeers{supersedingPeers{latePeers{object: theirs}}}
		command := &Command{
			RequestID: sampleID, Args: [][]byte{[]byte("set"), []byte(key.Name), []byte("new")},
			FirstKey: 1, LastKey: 1,
			KeyStep: 1, Slot: key.Slot(), DB: key.DB,
			Mode: Write, Quorum: ring.Quorum{R: 1, W: 2, Strict: ring.Strict},
		}
		notified := make(chan error, 1)
		c.Execute([]*Command{command}, func() {
			notified <- command.Err
			*command = Command{}
		})
		if err := <-notified; !errors.Is(err, ErrNoQuorum) {
			t.Errorf("the command has ended with %v", err)
		}
		time.Sleep(time.Minute) // of the bubble's fake clock, for the rollback
		wantTwo(t, c.Store, key)
	})
}

// TestRollbackKeepsWritesOfEarlierRuns checks that neither kind of rollback discards a write that the store
// acknowledged alone before it restarted.
func TestRollbackKeepsWritesOfEarlierRuns(t *testing.T) {
	dir, key := t.TempDir(), object.Key{Name: "k"}
	synctest.Test(t, func(t *testing.T) {
		c := standaloneOn(t, dir)
		run(t, c.Store, key, func(access *engine.Access) {
			edit := access.Edit(key)
			edit.Put("\x01", []byte("two"))
			change := unreplicatedChange{at: edit.Dot().Time}
			if err := c.replica.unreplicated.note(c.Store, key.Slot(), change); err != nil {
				access.Refuse(err)
			}
		})
	})
	synctest.Test(t, func(t *testing.T) {
		c := standaloneOn(t, dir)
		c.Peers = latePeers{object: &object.Object{}}
		replicas := []ring.NodeID{c.Self, otherNode}
		for name, r := range map[string]rollback{
			"superseded": {key: key, replicas: replicas, reqID: sampleID},
			"orphaned":   {key: key, replicas: replicas, until: c.Store.StartTime()},
		} {
			if err := c.replica.rollBack(&r); !errors.Is(err, errUnreplicated) {
				t.Fatalf("the rollback of a %s write ended with %v", name, err)
			}
			wantTwo(t, c.Store, key)
		}
	})
}

// countingPeers count the objects that are fetched, each of which takes a moment.
type countingPeers struct {
	refusingPeers
	fetches *atomic.Int32
}

func (p countingPeers) CallParts(
	id string, kind uint8, ring uint64, parts [][]byte, timeout time.Duration, done func(transport.Reply),
) {
	if kind == KindFetch {
		p.fetches.Add(1)
		time.Sleep(time.Millisecond) // fake time
	}
	p.refusingPeers.CallParts(id, kind, ring, parts, timeout, done)
}

func TestOneRollbackServesAllCommandsOfAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		table := ring.Build([]ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}, 16, 2)
		c.Ring = func() *ring.Table { return table }
		key, theirs, _ := sampleChange()
		var fetches atomic.Int32
		c.Peers = countingPeers{refusingPeers{supersedingPeers{latePeers{object: theirs}}}, &fetches}
		for i := range uint64(20) {
			c.Execute([]*Command{{
				RequestID: dedup.RequestID{Origin: 1, Number: 1 + i},
				Args:      [][]byte{[]byte("set"), []byte(key.Name), []byte("new")},
				FirstKey:  1, LastKey: 1, KeyStep: 1, Slot: key.Slot(), DB: key.DB,
				Mode: Write, Quorum: ring.Quorum{R: 1, W: 2, Strict: ring.Strict},
			}}, func() {})
		}
		time.Sleep(time.Minute) // fake time, for the rollbacks
		wantTwo(t, c.Store, key)
		if n := fetches.Load(); n != 1 {
			t.Errorf("the key was fetched %d times", n)
		}
	})
}

func TestDoubtEndsWhenTheOtherReplicasAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := standalone(t)
		alone, removed := c.Ring(), time.Now().Add(time.Hour)
		both := ring.Build([]ring.Node{{ID: c.Self, State: ring.Member}, {ID: otherNode, State: ring.Member}}, 16, 3)
		c.Ring = func() *ring.Table {
			if time.Now().Before(removed) {
				return both
			}
			return alone
		}
		var resolved atomic.Bool
		c.running.start(func() {
			c.replica.resolve(&rollback{reqID: sampleID, replicas: []ring.NodeID{c.Self, otherNode}})
			resolved.Store(true)
		})
		for _, want := range []bool{false, true} {
			time.Sleep(40 * time.Minute) // fake time, first before and then after the removal
			if resolved.Load() != want {
				t.Errorf("%s from the removal, resolved is %v", time.Since(removed), !want)
			}
		}
	})
}
