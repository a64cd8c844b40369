package replication

import (
	"errors"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// In this model the value of a key is the set of its writes: bit n stands for the write at time n+1. The set is also
// its digest, and merging is union.
type model struct {
	t       *testing.T
	stores  [3][2]uint64
	logs    [3][]changelog.Record
	writes  int
	mirror  *mirror
	replica [2]uint64
	reads   int
	// slow makes some records fill the queue, and the replica take nothing in some rounds. dropped is set once that has
	// ended the stream.
	slow, dropped bool
}

// filler is an effect of which the queue holds one.
var filler = make([]byte, maxQueued/2)

// Key 0 is small and is described whole. Key 1 is large.
func modelChange(key int, set uint64) changelog.Change {
	return changelog.Change{
		Key: object.Key{DB: uint8(key)}, Large: key == 1, Effect: []byte("x"),
		After: changelog.Version{Digest: causal.Digest(set), Time: causal.Time(bits.Len64(set))},
	}
}

func (m *model) log(store int, kind changelog.Kind, c changelog.Change) {
	r := changelog.Record{Kind: kind, Time: c.After.Time, Changes: []changelog.Change{c}}
	m.logs[store] = append(m.logs[store], r)
}

func (m *model) write(store, key int) {
	before := m.stores[store][key]
	m.stores[store][key] |= 1 << m.writes
	m.writes++
	c := modelChange(key, m.stores[store][key])
	c.Before, c.Partial = causal.Digest(before), c.Large && before != 0
	m.log(store, changelog.Write, c)
}

func (m *model) merge(from, to, key int) {
	if merged := m.stores[to][key] | m.stores[from][key]; merged != m.stores[to][key] {
		m.stores[to][key] = merged
		m.log(to, changelog.Merge, modelChange(key, merged))
	}
}

// rollBack undoes the newest write of a key at a store, unless another store has it.
func (m *model) rollBack(store, key int) {
	set := m.stores[store][key]
	newest := uint64(1) << bits.Len64(set) >> 1
	if set != 0 && (m.stores[(store+1)%3][key]|m.stores[(store+2)%3][key])&newest == 0 {
		m.log(store, changelog.Revert, modelChange(key, set))
		m.stores[store][key] &^= newest
	}
}

func (m *model) change(c *changelog.Change) {
	if c.Partial && causal.Digest(m.replica[c.Key.DB]) != c.Before {
		m.t.Fatalf("a change of %b is sent to a replica that has %b", c.Before, m.replica[c.Key.DB])
	}
	m.replica[c.Key.DB] = uint64(c.After.Digest)
}

func (m *model) copy(_, _ object.Key, _ bool) bool { return false }

func (m *model) command([]byte) { m.replica = [2]uint64{} } // FLUSHALL
func (m *model) full() bool     { return false }

// round polls the stores one by one, with other things happening in between, and reads stale keys at two of them.
func (m *model) round(r *rand.Rand, between func()) {
	var all []feed.LogBatch
	for _, store := range r.Perm(len(m.logs)) {
		for _, record := range m.logs[store] {
			if m.slow && record.Kind != changelog.Message && r.IntN(2) == 0 {
				record.Changes[0].Effect = filler
			}
		}
		all, m.logs[store] = append(all, feed.LogBatch{Records: m.logs[store]}), nil
		between()
	}
	m.mirror.receive(all, true)
	if err := m.mirror.shed(0); err != nil {
		m.dropped = true
	}
	if m.slow && r.IntN(3) == 0 {
		return
	}
	m.mirror.advance(m)
	for flushed := range m.mirror.unscanned {
		for db := range m.replica {
			if flushed == allDatabases || flushed == db {
				m.mirror.survived(uint8(db), []string{""})
			}
		}
	}
	clear(m.mirror.unscanned)
	for _, key := range m.mirror.toRead(readBatch) {
		quorum, k := r.Perm(len(m.stores)), int(key.DB)
		m.merge(quorum[1], quorum[0], k)
		m.mirror.gotRead(modelChange(k, m.stores[quorum[0]][k]))
		m.reads++
	}
}

// finish lets the stores converge, and the mirror settle.
func (m *model) finish(r *rand.Rand) {
	for i := range 2 * 2 * len(m.stores) {
		m.merge(i/2%3, (i/2+1)%3, i%2)
		m.round(r, func() {})
	}
	m.slow = false
	for range 20 {
		m.round(r, func() {})
	}
	if !m.dropped && (m.replica != m.stores[0] || !m.mirror.settled()) {
		m.t.Fatalf("the replica has %b, the stores have %b", m.replica, m.stores)
	}
}

func TestMirrorIsExactUnderConcurrentWrites(t *testing.T) {
	for seed := range uint64(12000) {
		r, m := rand.New(rand.NewPCG(seed, 0)), &model{t: t, mirror: newMirror(), slow: seed&1 != 0}
		rollsBack := seed&2 != 0
		for limit := 1 + r.IntN(50); m.writes < limit; {
			m.round(r, func() {
				if r.IntN(2) == 0 {
					m.write(r.IntN(3), r.IntN(2))
				} else if rollsBack {
					m.rollBack(r.IntN(3), r.IntN(2))
				}
				for range r.IntN(5) {
					m.merge(r.IntN(3), r.IntN(3), r.IntN(2))
				}
			})
		}
		m.finish(r)
	}
}

// Writes that build on each other need no read, at whichever stores they are made and in whatever order they arrive.
func TestMirrorForwardsAChainOfWrites(t *testing.T) {
	for seed := range uint64(300) {
		r, m := rand.New(rand.NewPCG(seed, 0)), &model{t: t, mirror: newMirror()}
		for last := 0; m.writes < 50; {
			m.round(r, func() {
				store := r.IntN(3)
				m.merge(last, store, 1)
				m.write(store, 1)
				last = store
			})
		}
		m.finish(r)
		if m.reads > 0 {
			t.Fatalf("seed %d: %d reads", seed, m.reads)
		}
	}
}

func TestMirrorShedsWhatASlowReplicaHasNotTaken(t *testing.T) {
	r, m := rand.New(rand.NewPCG(1, 0)), &model{t: t, mirror: newMirror()}
	large := make([]byte, maxQueued/4)
	for i := range 10 {
		m.write(0, 1)
		m.logs[0][i].Changes[0].Effect = large
	}
	m.mirror.receive([]feed.LogBatch{{Records: m.logs[0]}}, true)
	m.logs[0] = nil
	if err := m.mirror.shed(1); err != nil || m.mirror.queue.bytes > maxQueued {
		t.Fatalf("%d bytes are queued, %v", m.mirror.queue.bytes, err)
	}
	m.finish(r)
}

// A merge or a rollback changes a key without giving it a later time than its read has.
func TestMirrorRereadsAfterSheddingDuringARead(t *testing.T) {
	for name, kind := range map[string]changelog.Kind{"merge": changelog.Merge, "rollback": changelog.Revert} {
		m, read, report := newMirror(), modelChange(1, 0b10), modelChange(1, 0b11)
		m.invalidate(read.Key, read.After.Time)
		m.toRead(1)
		m.gotRead(read)
		report.Effect = make([]byte, maxQueued)
		record := changelog.Record{Kind: kind, Time: report.After.Time, Changes: []changelog.Change{report}}
		m.receive([]feed.LogBatch{{Records: []changelog.Record{record}}}, true)
		if err := m.shed(0); err != nil {
			t.Fatal(err)
		}
		m.receive(nil, true)
		m.advance(&countingSink{room: 1})
		if len(m.toRead(1)) != 1 {
			t.Errorf("the key is not read again after a %s", name)
		}
	}
}

// countingSink counts changes, and is full after some in each round.
type countingSink struct{ total, room int }

func (s *countingSink) change(*changelog.Change)          { s.total, s.room = s.total+1, s.room-1 }
func (s *countingSink) command([]byte)                    {}
func (s *countingSink) copy(_, _ object.Key, _ bool) bool { return false }
func (s *countingSink) full() bool                        { return s.room <= 0 }

// Stale keys are mostly old, so their reads go to the head of the queue, which new writes keep full.
func TestMirrorCatchesUpUnderLoad(t *testing.T) {
	const stale, rounds = 20 * readBatch, 100
	r, m, to := rand.New(rand.NewPCG(1, 0)), newMirror(), &countingSink{}
	change := func(key object.Key, at int, effect []byte) changelog.Change {
		return changelog.Change{Key: key, Effect: effect, After: changelog.Version{Time: causal.Time(at), Digest: 1}}
	}
	for i := range stale {
		m.invalidate(object.Key{Name: strconv.Itoa(i)}, 1)
	}
	large := make([]byte, maxQueued/2)
	for round := range rounds {
		write := change(object.Key{DB: 1, Name: "busy"}, stale+round, large)
		write.Before = 1
		m.receive([]feed.LogBatch{{Records: []changelog.Record{
			{Kind: changelog.Write, Time: write.After.Time, Changes: []changelog.Change{write}},
		}}}, true)
		if err := m.shed(0); err != nil {
			t.Fatal(err)
		}
		to.room = 2 * readBatch
		m.advance(to)
		for _, key := range m.toRead(readBatch) {
			m.gotRead(change(key, 1+r.IntN(stale-1), []byte("v")))
		}
	}
	if to.total < stale {
		t.Errorf("%d of %d stale keys were sent", to.total, stale)
	}
}

func TestMirrorBoundsItsStaleKeys(t *testing.T) {
	m, name := newMirror(), strings.Repeat("k", maxQueued/4)
	for i := range 10 {
		m.invalidate(object.Key{DB: uint8(i % 5), Name: name}, 1)
	}
	for limit, exceeded := range map[int64]bool{0: false, maxQueued: true, 2 * maxQueued: false} {
		if err := m.shed(limit); errors.Is(err, errFarBehind) != exceeded {
			t.Errorf("with a limit of %d: %v", limit, err)
		}
	}
	m.toRead(2)
	if err := m.shed(maxQueued); err != nil {
		t.Errorf("after two keys were read: %v", err)
	}
}

func TestMirrorRereadsAWriteThatWasRolledBack(t *testing.T) {
	r, m := rand.New(rand.NewPCG(1, 0)), &model{t: t, mirror: newMirror()}
	m.write(0, 1)
	m.finish(r)
	m.write(0, 1)
	m.rollBack(0, 1)
	m.finish(r)
}

// A replica copies a value only when it holds the version that was copied, and gives up the source only when the same
// record replaces that.
func TestMirrorForwardsCopies(t *testing.T) {
	a, b := object.Key{Name: "a"}, object.Key{Name: "b"}
	after := changelog.Version{Digest: 9, Time: 9}
	copyOf := func(from, to object.Key, digest, before causal.Digest) changelog.Change {
		source := &changelog.Source{Key: from, Digest: digest}
		return changelog.Change{Key: to, Before: before, After: after, Source: source}
	}
	removal := func(before causal.Digest) changelog.Change {
		return changelog.Change{Key: a, Before: before, After: after, Effect: encodeCommand([]byte("DEL"), []byte("a"))}
	}
	for name, c := range map[string]struct {
		changes []changelog.Change
		sent    string
		stale   []object.Key
	}{
		"copy":           {[]changelog.Change{copyOf(a, b, 1, 2)}, "COPY", nil},
		"rename":         {[]changelog.Change{removal(1), copyOf(a, b, 1, 2)}, "RENAME DEL", nil},
		"other source":   {[]changelog.Change{removal(3), copyOf(a, b, 3, 2)}, "", []object.Key{a, b}},
		"other target":   {[]changelog.Change{removal(1), copyOf(a, b, 1, 3)}, "DEL", []object.Key{b}},
		"unsent removal": {[]changelog.Change{removal(3), copyOf(a, b, 1, 2)}, "COPY", []object.Key{a}},
		"swap":           {[]changelog.Change{copyOf(a, b, 1, 2), copyOf(b, a, 2, 1)}, "COPY", []object.Key{a}},
	} {
		m, out := newMirror(), &output{databases: 1}
		m.held.set(&changelog.Change{Key: a, After: changelog.Version{Digest: 1, Time: 1}})
		m.held.set(&changelog.Change{Key: b, After: changelog.Version{Digest: 2, Time: 2}})
		m.receive([]feed.LogBatch{{Records: []changelog.Record{{Time: after.Time, Changes: c.changes}}}}, true)
		m.receive(nil, true)
		m.advance(out)
		var sent []string
		for rest := out.w.Buf; len(rest) > 0; {
			var args [][]byte
			args, rest, _ = cutStrings(rest)
			sent = append(sent, string(args[0]))
		}
		stale := m.toRead(readBatch)
		slices.SortFunc(stale, func(a, b object.Key) int { return strings.Compare(a.Name, b.Name) })
		if strings.Join(sent, " ") != c.sent || !slices.Equal(stale, c.stale) {
			t.Errorf("%s: %q is sent and %v is stale, want %q and %v", name, sent, stale, c.sent, c.stale)
		}
	}
}
