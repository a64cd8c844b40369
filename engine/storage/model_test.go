package storage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testOptions are those of a store that checkpoints and evicts all the time, or of one in memory if fs is nil.
func testOptions(t *testing.T, fs disk.FS, partitions int) Options {
	o := Options{Partitions: partitions, CacheBytes: 64 << 10, CheckpointBytes: 128 << 10, Options: disk.Options{
		FS: fs, Now: time.Now, Random: rand.New(rand.NewPCG(1, 2)), Logger: slog.New(slog.DiscardHandler),
		Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}}
	if fs != nil {
		o.Dir = "/store"
	}
	return o
}

func open(t *testing.T, fs disk.FS, partitions int, changes ...func(*Options)) *DB {
	t.Helper()
	o := testOptions(t, fs, partitions)
	for _, change := range changes {
		change(&o)
	}
	db, err := Open(o, func(*DB) error { return nil })
	must(t, err)
	return db
}

// fingerprint is the XOR of the hashes of all records and tree entries.
type fingerprint uint64

func hashOf(key, entry, value string) uint64 {
	if value == "" {
		return 0
	}
	return xxh3.HashString(key + "/" + entry + "/" + value)
}

// content maps each key to its record, under "", and the entries of its tree.
type content map[string]map[string]string

func read(t *testing.T, from Scanner) (c content, f fingerprint) {
	t.Helper()
	c = content{}
	var last Key
	err := from.Scan(Objects, nil, object.Cursor{}, func(key *Key, r Record) bool {
		if key.Group < last.Group || (key.Group == last.Group && key.Compare(&last) <= 0) {
			t.Errorf("%v is scanned after %v", key, last)
		}
		last, c[key.Name] = *key, map[string]string{}
		add := func(entry string, value []byte) bool {
			c[key.Name][entry] = string(value)
			f ^= fingerprint(hashOf(key.Name, entry, string(value)))
			return true
		}
		add("", r.Value)
		if r.Tree != nil {
			r.Tree.Ascend("", add)
			checkRanks(t, r.Tree)
		}
		return true
	})
	if err != nil {
		t.Error(err)
	}
	return c, f
}

// checkRanks checks the counts in a tree's inner pages.
func checkRanks(t *testing.T, tree *btree.Tree) {
	var rank int64
	tree.Ascend("", func(entry string, _ []byte) bool {
		if rank%16 == 0 && tree.Rank(entry) != rank {
			return false
		}
		rank++
		return true
	})
	if rank != tree.Len() {
		t.Errorf("a tree counts %d entries, and is wrong at rank %d", tree.Len(), rank)
	}
}

// model makes random commits, and knows what the store must hold.
type model struct {
	t         *testing.T
	rng       *rand.Rand
	db        *DB
	want      content
	sum       fingerprint
	lastTree  TreeID
	scattered bool // commits make small changes to one tree that exceeds the cache
	run       int  // how many more commits change only the same tree
}

func newModel(t *testing.T, stream uint64, scattered bool) *model {
	rng := rand.New(rand.NewPCG(testkit.Seed, stream))
	return &model{t: t, rng: rng, want: content{}, lastTree: IndexTree, scattered: scattered}
}

func (m *model) set(key, entry, value string) {
	if m.want[key] == nil {
		m.want[key] = map[string]string{}
	}
	m.sum ^= fingerprint(hashOf(key, entry, m.want[key][entry]) ^ hashOf(key, entry, value))
	m.want[key][entry] = value
}

func (m *model) value() string {
	if m.scattered {
		return fmt.Sprintf("%060d", m.rng.Uint32())
	}
	return fmt.Sprint(m.rng.Uint32(), strings.Repeat("v", m.rng.IntN(1<<m.rng.IntN(14))))
}

func (m *model) commit() {
	if m.rng.IntN(2000) == 0 {
		must(m.t, m.db.Clear())
		m.want, m.sum = content{}, 0
		return
	}
	b := m.db.NewBatch()
	if m.run > 0 || m.scattered {
		m.run = max(m.run-1, 0)
		m.change(&b, "tree0", true)
		must(m.t, b.Commit())
		return
	}
	if m.rng.IntN(20) == 0 {
		m.run = m.rng.IntN(10)
	}
	for i := range m.rng.IntN(3) {
		m.update(&b, fmt.Sprintf("{%d}hot%d", i, m.rng.IntN(4)))
	}
	for i := range 1 + m.rng.IntN(3) {
		m.change(&b, fmt.Sprintf("{%d}%d", i*(1+m.rng.IntN(2)*10), m.rng.IntN(700)), false)
	}
	if m.rng.IntN(3) == 0 {
		m.change(&b, fmt.Sprint("tree", m.rng.IntN(5)), true)
	} else if m.rng.IntN(10) == 0 {
		m.swap(&b, fmt.Sprint("tree", m.rng.IntN(2)), fmt.Sprint("tree", 2+m.rng.IntN(3)))
	}
	must(m.t, b.Commit())
}

// update replaces a few bytes of a record.
func (m *model) update(b *Batch, name string) {
	key, old := Objects.Key(object.Key{Name: name}), m.want[name][""]
	value := cmp.Or(old, string(rune(Live))+strings.Repeat("0123456789", 60))
	at := 1 + m.rng.IntN(len(value))
	value = fmt.Sprint(value[:at], m.rng.Uint32(), value[min(at+m.rng.IntN(21), len(value)):])
	b.Update(&key, []byte(value), FlagsOf([]byte(old)), hashOf(name, "", old)^hashOf(name, "", value))
	m.set(name, "", value)
}

// swap exchanges the records and trees of two keys.
func (m *model) swap(b *Batch, names ...string) {
	before := []map[string]string{maps.Clone(m.want[names[0]]), maps.Clone(m.want[names[1]])}
	for i, name := range names {
		key, old, value := Objects.Key(object.Key{Name: name}), before[i][""], before[1-i][""]
		if id := TreeOf([]byte(value)); id != 0 {
			b.MoveTree(object.SlotOf([]byte(names[1-i])), key.Slot(), id)
		}
		b.Put(&key, []byte(value), FlagsOf([]byte(old)), hashOf(name, "", old)^hashOf(name, "", value))
		for entry := range before[i] {
			m.set(name, entry, "")
		}
		for entry, value := range before[1-i] {
			m.set(name, entry, value)
		}
	}
}

func (m *model) change(b *Batch, name string, withTree bool) {
	key := Objects.Key(object.Key{Name: name})
	old, err := m.db.Get(&key, nil)
	must(m.t, err)
	defer old.Release()
	if string(old.Value) != m.want[name][""] {
		m.t.Fatalf("%s is %.20q, want %.20q", name, old.Value, m.want[name][""])
	}
	var value []byte
	switch id := TreeOf(old.Value); {
	case !m.scattered && m.rng.IntN(10) == 0:
		for entry := range m.want[name] {
			m.set(name, entry, "")
		}
		if id != 0 {
			b.DropTree(key.Slot(), id)
		}
	case withTree:
		value = binary.LittleEndian.AppendUint64([]byte{byte(Live | HasTree)}, uint64(m.changeTree(b, &key, old)))
	default:
		value = append([]byte{byte(Live)}, m.value()...)
	}
	b.Put(&key, value, FlagsOf(old.Value), hashOf(name, "", string(old.Value))^hashOf(name, "", string(value)))
	m.set(name, "", string(value))
}

func (m *model) changeTree(b *Batch, key *Key, old Record) TreeID {
	id := TreeOf(old.Value)
	if id == 0 {
		m.lastTree += 2
		id = m.lastTree
		b.CreateTree(key.Slot(), id+1) // never adopted
		b.EditTree(key.Slot(), id+1)
		b.Set("orphan", nil)
		b.CreateTree(key.Slot(), id)
		b.AdoptTree(key.Slot(), id)
	}
	b.EditVersion(key.Slot(), id, old.Tree)
	entries := 100
	if m.scattered {
		entries = 10_000
	}
	for deletes, n := m.rng.IntN(4) == 0, m.rng.IntN(40)>>min(m.run, 4); n > 0; n-- {
		entry, value := fmt.Sprint(m.rng.IntN(entries)), ""
		if deletes {
			b.Delete(entry)
		} else {
			value = m.value()
			b.Set(entry, []byte(value))
		}
		m.set(key.Name, entry, value)
	}
	if old.Tree != nil { // it is the last change of the batch
		b.Prepare()
	}
	return id
}

// checkDerived checks the summaries, and that after a checkpoint no rows are left but those of the content.
func checkDerived(t *testing.T, db *DB, c content) {
	t.Helper()
	var difference Summary
	trees := map[TreeID]bool{}
	for name, entries := range c {
		difference.Replace(new(Objects.Key(object.Key{Name: name})), 0, Live, hashOf(name, "", entries[""]))
		trees[TreeOf([]byte(entries[""]))] = true
	}
	some := &object.SlotSet{}
	some.AddRun(100, 9000)
	inSome := int64(0)
	db.Summaries(Objects, some, func(_ object.Slot, s *Summary) { inSome += s.Keys() })
	all, part := db.Total(Objects, nil).Keys(), db.Total(Objects, some).Keys()
	if all != int64(len(c)) || part != inSome {
		t.Fatalf("the totals are %d and %d, want %d and %d", all, part, len(c), inSome)
	}
	db.Summaries(Objects, nil, func(_ object.Slot, s *Summary) { difference.Add(s, -1) })
	if buckets, counts := difference.NonZero(); buckets+counts > 0 {
		t.Fatalf("%d buckets and %d counts are wrong", buckets, counts)
	}
	must(t, db.Checkpoint())
	records := 0
	must(t, db.disk.Scan([]byte{tagPage}, []byte{tagSummary}, func(key, _ []byte) bool {
		if tag := key[0]; tag == tagRecord {
			records++
		} else if tag == tagPage && !trees[TreeID(binary.BigEndian.Uint64(key[prefixLen:]))] {
			t.Errorf("the page %x belongs to no key", key)
		}
		return true
	}))
	if records != len(c) || db.Unsaved() != 0 {
		t.Fatalf("%d rows and %d unsaved records for %d keys", records, db.Unsaved(), len(c))
	}
}

// The power fails at a random disk operation, usually amid a checkpoint. Recovery ends exactly after some commit, and
// not before the last sync.
func TestRecoveryEndsAfterACommit(t *testing.T) { withModels(t, checkRecovery) }

func withModels(t *testing.T, check func(t *testing.T, scattered bool)) {
	t.Run("records and trees", func(t *testing.T) { check(t, false) })
	t.Run("one large tree", func(t *testing.T) { check(t, true) })
}

func checkRecovery(t *testing.T, scattered bool) {
	m := newModel(t, 0, scattered)
	fs, allowed := disktest.NewCrashable(), map[fingerprint]bool{0: true}
	for round := range testkit.Rounds(40, 1000) {
		var left atomic.Int32
		var crashed atomic.Pointer[disktest.Mem]
		mem, percent := fs, m.rng.IntN(3)*50
		m.db = open(t, disktest.Refusing(mem, func(op disktest.Op) error {
			if disktest.Writes(op) && left.Add(-1) == 0 {
				crashed.Store(disktest.Crash(mem, percent, rand.New(rand.NewPCG(uint64(round), 0))))
			}
			return nil
		}), 1+round%3)
		m.want, m.sum = read(t, m.db)
		if !allowed[m.sum] {
			t.Fatalf("round %d: the store is in no state that it had since its last sync", round)
		}
		if round%2 == 0 {
			checkDerived(t, m.db, m.want)
		}
		allowed = map[fingerprint]bool{m.sum: true}
		for left.Store(1 + m.rng.Int32N(300)); crashed.Load() == nil; {
			m.commit()
			if m.rng.IntN(20) == 0 {
				must(t, m.db.Sync())
				if left.Load() > 0 {
					clear(allowed)
				}
			}
			allowed[m.sum] = true
			m.db.Throttle()
		}
		fs = crashed.Load()
		must(t, m.db.Close())
	}
}

// Snapshots keep their content while the store is written, saved, evicted and cleared.
func TestSnapshotsDoNotChange(t *testing.T) { withModels(t, checkSnapshots) }

func checkSnapshots(t *testing.T, scattered bool) {
	for _, fs := range []disk.FS{nil, disktest.New()} {
		m := newModel(t, 1, scattered)
		m.db = open(t, fs, 2)
		for round := range testkit.Rounds(20, 500) {
			snapshot, want := m.db.Snapshot(nil), m.sum
			check := func() {
				if _, got := read(t, snapshot); got != want {
					t.Errorf("round %d: the snapshot has changed", round)
				}
			}
			var reader sync.WaitGroup
			reader.Go(check)
			for range m.rng.IntN(300) {
				m.commit()
				m.db.Throttle()
			}
			if round%7 == 6 {
				must(t, errors.Join(m.db.Clear(), m.db.Checkpoint()))
				m.want, m.sum = content{}, 0
			}
			check()
			reader.Wait()
			must(t, snapshot.Close())
		}
		must(t, m.db.Close())
	}
}

// A store with far more data than its cache stays within the limit, and rarely needs the disk for an absent key. With a
// larger cache, all data returns to memory after a start.
func TestCacheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 5000
		fs := disktest.New()
		db := open(t, fs, 1)
		keyOf := func(i int) *Key { return new(Objects.Key(object.Key{Name: fmt.Sprintf("{%d}%d", i%4, i)})) }
		needDisk := func(from int) (n int) {
			for i := range keys {
				var value [1][]byte
				db.GetResident([]Key{*keyOf(from + i)}, value[:], nil)
				if value[0] == nil {
					n++
				}
			}
			return n
		}
		b := db.NewBatch()
		for i := range keys {
			b.Put(keyOf(i), bytes.Repeat([]byte{byte(Live)}, 200), 0, 0)
			must(t, b.Commit())
			db.Throttle()
		}
		time.Sleep(time.Minute) // fake time, for the last checkpoint and eviction
		if got := db.Resident(); got > db.options.CacheBytes || db.Unsaved() > 0 {
			t.Errorf("%d bytes in memory, %d records unsaved", got, db.Unsaved())
		}
		if present, absent := needDisk(0), needDisk(keys); present < keys*9/10 || absent > keys/10 {
			t.Errorf("%d present and %d absent keys of %d need the disk", present, absent, keys)
		}
		must(t, db.Close())

		o := db.options
		o.CacheBytes = 8 << 20
		db, err := Open(o, func(*DB) error { return nil })
		must(t, err)
		synctest.Wait()
		if n := needDisk(0) + needDisk(keys); n > 0 {
			t.Errorf("%d lookups need the disk after warming", n)
		}
		must(t, db.Close())
	})
}

func TestSyncMarks(t *testing.T) {
	fs := disktest.New()
	m := &model{t: t, rng: rand.New(rand.NewPCG(1, 1)), want: content{}, lastTree: IndexTree}
	synctest.Test(t, func(t *testing.T) {
		m.db = open(t, fs, 1)
		opened := m.db.SyncMark()
		m.commit()
		written := m.db.SyncMark()
		if !m.db.Synced(opened) || m.db.Synced(written) || m.db.Synced(0) {
			t.Error("before a sync, only the first mark must be synced")
		}
		must(t, m.db.Sync())
		if !m.db.Synced(written) {
			t.Error("a mark is not synced after a sync")
		}
		before := m.db.Lineage()
		must(t, m.db.ReportLineage())
		must(t, m.db.Close())
		m.db = open(t, fs, 1)
		if after := m.db.Lineage(); m.db.Synced(written) || after.PutBack(before) || !before.PutBack(after) {
			t.Errorf("the restart is not told from a restore: %+v, then %+v", before, after)
		}
		must(t, m.db.Close())
	})
}

func FuzzApply(f *testing.F) {
	b := (&DB{options: Options{Partitions: 1}}).NewBatch()
	b.Put(new(Objects.Key(object.Key{Name: "k"})), []byte{byte(Live)}, 0, 1)
	b.CreateTree(1, 2)
	b.EditTree(1, 2)
	b.Set("a", []byte("b"))
	b.Delete("a")
	b.MoveTree(1, 3, 2)
	b.DropTree(3, 2)
	b.RepairSummary(1, &Summary{})
	f.Add(bytes.Clone(b.ops))
	applyAndMark(btree.New(), b.ops[b.spans[0].start:b.spans[0].end])
	f.Add(b.ops)
	f.Add((&manifest{position: 9, orphans: []treeRef{{1, 2}}}).encode())
	f.Fuzz(func(t *testing.T, ops []byte) {
		if m, err := decodeManifest(ops); err == nil {
			if again, _ := decodeManifest(m.encode()); !reflect.DeepEqual(m, again) {
				t.Fatalf("%v becomes %v", m, again)
			}
		}
		db := open(t, nil, 1)
		if err := db.apply(bytes.Clone(ops), nil, 1); err != nil && !errors.Is(err, disk.ErrCorrupt) {
			t.Fatal(err)
		}
		read(t, db)
	})
}
