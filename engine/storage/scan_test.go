package storage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// scanned is a store with numbered keys in a few slots.
type scanned struct {
	*DB
	t    *testing.T
	want map[Key]string
}

const scannedKeys = 6000

// onScanned runs a test on a store with twenty times the data that its cache holds, or in memory if fs is nil.
func onScanned(t *testing.T, fs disk.FS, test func(*testing.T, *scanned)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scanned{open(t, fs, 2), t, map[Key]string{}}
		defer func() { must(t, s.Close()) }()
		for i := range scannedKeys {
			s.put(i, Live)
		}
		s.evict()
		test(t, s)
	})
}

// put writes a record, or deletes it if flags is 0.
func (s *scanned) put(i int, flags Flags) {
	key, b := Objects.Key(object.Key{Name: fmt.Sprintf("{%d}%d", i%5, i)}), s.NewBatch()
	value := map[Flags]string{Live: "\x01" + strings.Repeat("v", i%9*50), Tombstone: "\x02"}[flags]
	b.Put(&key, []byte(value), FlagsOf([]byte(s.want[key])), 0)
	must(s.t, b.Commit())
	s.Throttle()
	if s.want[key] = value; flags == 0 {
		delete(s.want, key)
	}
}

func (s *scanned) evict() {
	must(s.t, s.Checkpoint())
	time.Sleep(time.Minute) // fake time
}

// check compares a scan with the model, and returns how many records it has visited.
func (s *scanned) check(part Partial, from object.Cursor, during func()) (visited int) {
	s.t.Helper()
	wanted := func(key Key) bool { return !part.Tombstones || s.want[key] == "\x02" }
	want := slices.SortedFunc(maps.Keys(s.want), func(a, b Key) int { return compareStored(&a, &b) })
	want = slices.DeleteFunc(want, func(key Key) bool {
		return !wanted(key) || part.SkipBuckets>>key.Position().Bucket()&1 != 0 ||
			key.Slot() < from.Slot || (key.Slot() == from.Slot && key.Position() < from.At)
	})
	var got []Key
	part.DB = s.DB
	must(s.t, part.Scan(Objects, nil, from, func(key *Key, r Record) bool {
		if visited++; visited == 1 {
			during()
		}
		if string(r.Value) != s.want[*key] {
			s.t.Fatalf("%s is %.9q, want %.9q", key.Name, r.Value, s.want[*key])
		}
		if wanted(*key) {
			got = append(got, *key)
		}
		return true
	}))
	if !slices.Equal(got, want) {
		s.t.Fatalf("%+v from %v: %d keys, want %d", part, from, len(got), len(want))
	}
	return visited
}

// The changes are saved and evicted after the scan has begun, so they are in neither the table nor its first iterator.
func TestPartialScansMatchAModel(t *testing.T) {
	for _, fs := range []disk.FS{nil, disktest.New()} {
		onScanned(t, fs, func(_ *testing.T, s *scanned) {
			rng := rand.New(rand.NewPCG(testkit.Seed, 2))
			for round := range testkit.Rounds(60, 2000) {
				for range rng.IntN(100) {
					s.put(rng.IntN(scannedKeys), Flags(rng.IntN(3)))
				}
				part := Partial{SkipBuckets: uint16(rng.Uint32() * rng.Uint32N(2)), Tombstones: round%3 == 0}
				slot, at := object.SlotOf(fmt.Sprint(round%5)), object.Position(rng.Uint64()>>16)
				s.check(part, object.Cursor{Slot: slot, At: at}, func() {
					s.SetCacheBytes(1 << rng.IntN(18))
					s.evict()
					s.SetCacheBytes(s.options.CacheBytes)
				})
			}
		})
	}
}

// A filter sees each record once and in order, wherever it is. One that it skips still hides its older row.
func TestFilteredScansMatchAModel(t *testing.T) {
	for _, fs := range []disk.FS{nil, disktest.New()} {
		onScanned(t, fs, func(t *testing.T, s *scanned) {
			rng := rand.New(rand.NewPCG(testkit.Seed, 3))
			for range testkit.Rounds(30, 1000) {
				for range rng.IntN(100) {
					s.put(rng.IntN(scannedKeys), Flags(rng.IntN(3)))
				}
				all := slices.SortedFunc(maps.Keys(s.want), func(a, b Key) int { return compareStored(&a, &b) })
				next, last, oneIn := 0, rng.IntN(len(all)), 1<<rng.IntN(10)
				var want, got []Key
				filter := func(key Key, flags Flags) Verdict {
					if key != all[next] || flags != FlagsOf([]byte(s.want[key])) {
						t.Errorf("the filter gets %s with flags %d, want %s", key.Name, flags, all[next].Name)
					}
					switch next++; {
					case next > last || t.Failed():
						return Stop
					case rng.IntN(oneIn) > 0:
						return Skip
					}
					want = append(want, all[next-1])
					return Visit
				}
				visit := func(key *Key, _ Record) bool { got = append(got, *key); return true }
				must(t, Partial{DB: s.DB, Filter: filter}.Scan(Objects, nil, object.Cursor{}, visit))
				if next != last+1 || !slices.Equal(got, want) {
					t.Fatalf("%d records filtered and %d visited, want %d and %d", next, len(got), last+1, len(want))
				}
			}
		})
	}
}

func TestFewTombstonesAreFoundWithoutScanningTheirSlots(t *testing.T) {
	const deleted = 40
	for _, fs := range []disk.FS{nil, disktest.New()} {
		onScanned(t, fs, func(t *testing.T, s *scanned) {
			check := func(when string) {
				s.evict()
				if n := s.check(Partial{Tombstones: true}, object.Cursor{}, func() {}); n > deleted+scannedKeys/100 {
					t.Errorf("%s: %d records visited for %d tombstones", when, n, deleted)
				}
			}
			for i := range scannedKeys {
				s.put(i, Tombstone)
			}
			s.evict()
			if got := s.Resident(); fs != nil && got > s.options.CacheBytes {
				t.Errorf("many tombstones take %d bytes", got)
			}
			for i := range scannedKeys + deleted {
				s.put(i%scannedKeys, Live<<(i/scannedKeys))
			}
			for i := deleted; i < scannedKeys; i++ {
				s.put(i, Live)
			}
			check("after eviction")
			if fs != nil {
				must(t, s.Close())
				s.DB = open(t, fs, 2)
				check("after a restart")
			}
		})
	}
}
