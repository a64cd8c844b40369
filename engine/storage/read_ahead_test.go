package storage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// Records that were read ahead are used until they change, even if the change is saved and evicted.
func TestReadAheadIsNeverStale(t *testing.T) {
	t.Run("random", func(t *testing.T) { testReadAhead(t, func(_, _ Key) int { return 0 }) })
	t.Run("scanned", func(t *testing.T) { testReadAhead(t, func(a, b Key) int { return compareStored(&a, &b) }) })
}

func testReadAhead(t *testing.T, order func(a, b Key) int) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, disktest.New(), 2)
		defer func() { must(t, db.Close()) }()
		db.SetCacheBytes(1)
		keys, want := make([]Key, 200), make([]string, 200)
		for i := range keys {
			keys[i] = Objects.Key(object.Key{DB: uint8(i % 2), Name: fmt.Sprintf("{%d}%d", i%7, i)})
		}
		write := func(round int) {
			b := db.NewBatch()
			for i := range keys {
				before := FlagsOf([]byte(want[i]))
				want[i] = strings.Repeat(fmt.Sprint("\x01", round, i), []int{0, 1, 2, 1000}[(i+round)%4])
				b.Put(&keys[i], []byte(want[i]), before, 0)
			}
			must(t, b.Commit())
		}
		evict := func() {
			must(t, db.Checkpoint())
			time.Sleep(time.Minute) // fake time
		}
		var ahead ReadAhead
		check := func(when string) {
			for i := range keys {
				if r, err := db.GetAhead(&keys[i], nil, &ahead); err != nil || string(r.Value) != want[i] {
					t.Fatalf("%s: key %d is %.20q, want %.20q; error %v", when, i, r.Value, want[i], err)
				}
			}
		}

		write(0)
		evict()
		ahead.Fill(db, slices.SortedStableFunc(slices.Values(append(keys[:3:3], keys...)), order))
		for i := range keys {
			if value, _ := ahead.get(db.data.Load(), &keys[i]); string(value) != want[i] {
				t.Fatalf("key %d was not read ahead", i)
			}
		}
		check("unchanged")
		write(1)
		check("written")
		evict()
		check("evicted")
		must(t, db.Clear())
		clear(want)
		write(2)
		evict()
		check("cleared")
	})
}
