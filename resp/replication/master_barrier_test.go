package replication

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// namingSink has the names of the keys that were sent.
type namingSink struct {
	countingSink
	sent map[string]bool
}

func (s *namingSink) change(c *changelog.Change) { s.sent[c.Key.Name] = true }
func (s *namingSink) full() bool                 { return false }

// Keys become stale faster than they are read, and the first reads of the first key fail.
func TestBarriersPassWhileLaterKeysAreStale(t *testing.T) {
	const rounds, perRound, barriers = 400, 4, 20
	m, to, passed := newMirror(), &namingSink{sent: map[string]bool{}}, 0
	change := func(n int) changelog.Change {
		after := changelog.Version{Digest: 1, Time: causal.Time(n + 1)}
		return changelog.Change{Key: object.Key{Name: strconv.Itoa(n)}, After: after}
	}
	for round := range rounds {
		batch := feed.LogBatch{Barrier: uint64(min(round+1, barriers))}
		for i := range perRound {
			c := change(round*perRound + i)
			batch.Records = append(batch.Records,
				changelog.Record{Kind: changelog.Merge, Time: c.After.Time, Changes: []changelog.Change{c}})
		}
		m.receive([]feed.LogBatch{batch}, true)
		m.advance(to)
		for _, b := range m.passed() {
			passed++
			for n := range int(b.number) * perRound {
				if !to.sent[strconv.Itoa(n)] {
					t.Fatalf("barrier %d has passed without key %d", b.number, n)
				}
			}
		}
		for _, key := range m.toRead(perRound) {
			if n, _ := strconv.Atoi(key.Name); n == 0 && round < 50 {
				m.failedRead(key)
			} else {
				m.gotRead(change(n))
			}
		}
	}
	if passed != barriers {
		t.Errorf("%d of %d barriers have passed", passed, barriers)
	}
}

// A write is acknowledged when all stores have it. Merges, shed records and flushes that it survives keep it from being
// forwarded.
func TestBarriersPassOnlyAfterEarlierWrites(t *testing.T) {
	for seed := range uint64(3000) {
		r, m := rand.New(rand.NewPCG(seed, 0)), &model{t: t, mirror: newMirror()}
		var acknowledged [][2]uint64 // by barrier
		var flush *keyspace.FlushMarker
		step := func() {
			switch n := r.IntN(12); {
			case m.writes >= 60:
			case n == 0 && flush == nil:
				flush = &keyspace.FlushMarker{ID: r.Uint64(), DB: allDatabases}
				m.marker(0, *flush)
			case n == 1:
				m.mirror.invalidate(object.Key{DB: uint8(r.IntN(2))}, causal.Time(m.writes))
			case n < 6:
				m.write(r.IntN(3), r.IntN(2))
			}
			if flush != nil && r.IntN(3) == 0 {
				flush.End = true
				m.marker(0, *flush)
				flush = nil
			}
		}
		passed := 0
		for round := range 100 {
			if round < 40 {
				for i := range 2 * 2 * len(m.stores) {
					m.merge(i/2%3, (i/2+1)%3, i%2)
				}
				acknowledged = append(acknowledged, m.stores[0])
				m.mirror.receive([]feed.LogBatch{{Barrier: uint64(len(acknowledged))}}, false)
			}
			m.round(r, step)
			for _, b := range m.mirror.passed() {
				passed++
				if want := acknowledged[b.number-1]; want[0]&^m.replica[0] != 0 || want[1]&^m.replica[1] != 0 {
					t.Fatalf("seed %d: barrier %d has passed with %b, want %b", seed, b.number, m.replica, want)
				}
			}
		}
		if passed != len(acknowledged) {
			t.Fatalf("seed %d: %d of %d barriers have passed", seed, passed, len(acknowledged))
		}
	}
}

func TestABarrierWaitsForAChangeThatAReadHasMissed(t *testing.T) {
	m, to, key := newMirror(), &namingSink{sent: map[string]bool{}}, object.Key{Name: "k"}
	round := func() (passed int) {
		m.receive([]feed.LogBatch{{Barrier: 1}}, true)
		m.advance(to)
		return len(m.passed())
	}
	read := func(at causal.Time) {
		m.gotRead(changelog.Change{Key: m.toRead(1)[0], After: changelog.Version{Time: at}})
	}
	m.invalidate(key, 1)
	round()
	round()
	read(1)
	m.invalidate(key, 2)
	if round()+round() != 0 {
		t.Fatal("the barrier has passed after an outdated read")
	}
	read(2)
	if round()+round() != 1 {
		t.Error("the barrier has not passed")
	}
}
