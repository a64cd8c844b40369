package engine

import (
	"fmt"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/summary"
)

// verify runs Verify and returns its findings.
func verify(t *testing.T, s *Store, slot object.Slot) Verification {
	t.Helper()
	v, err := s.Verify(slot)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// damage changes a slot's summary between two batches, because the shard reads its summaries without the lock.
func damage(s *Store, slot object.Slot, difference *summary.Slot) {
	b := s.shards.Batch(slot)
	s.shards.Control(slot, func() { b.Summaries.Mend(slot, difference, b.Summaries.Changed(slot)) })
}

func TestVerifyRepairsTreesAndCounts(t *testing.T) {
	fs := disktest.NewCrashable()
	s := open(t, testOptions(t, fs))
	for i := range 50 {
		put(t, s, fmt.Sprint("{a}", i), "x")
	}
	slot := object.SlotOf("{a}")
	key := object.Key{Name: "{a}7"}
	do(t, s, key, func(access *Access) { access.Edit(key).Clear() })
	if v := verify(t, s, slot); v.Buckets != 0 || v.Counts != 0 || v.Keys != 50 || v.Bytes == 0 {
		t.Fatalf("a sound slot: %+v", v)
	}
	damage(s, slot, &summary.Slot{Tree: merkle.Tree{3: 1 << 17, 9: 1}, Live: []int64{-1}, Tombstones: 5})
	if v := verify(t, s, slot); v.Buckets != 2 || v.Counts != 2 {
		t.Fatalf("a damaged slot: %+v", v)
	}
	verifySummaries(t, s)
	if v := verify(t, s, slot); v.Buckets+v.Counts != 0 {
		t.Fatalf("after mending: %+v", v)
	}
	// The repair is on disk too, and the earlier journal is not applied twice.
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	crashed := disktest.Crash(fs, 0, nil)
	closeStore(t, s)
	s = open(t, testOptions(t, crashed))
	defer closeStore(t, s)
	verifySummaries(t, s)
}

// TestVerifyDuringWrites verifies a slot repeatedly while it is written. Correct trees must never look wrong, and a
// wrong one is repaired exactly.
func TestVerifyDuringWrites(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	put(t, s, "{a}", "x")
	slot := object.SlotOf("{a}")
	var writers sync.WaitGroup
	stop := make(chan struct{})
	for w := range 2 {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				put(t, s, fmt.Sprintf("{a}%d-%d", w, i%40), fmt.Sprint(i))
			}
		})
	}
	for i := range 60 {
		wrong := i%3 == 2
		if wrong {
			wrongTree := &summary.Slot{}
			wrongTree.Tree[i%16] = 77
			damage(s, slot, wrongTree)
		}
		if v := verify(t, s, slot); (v.Buckets > 0) != wrong {
			t.Errorf("round %d: %+v", i, v)
			break
		}
	}
	close(stop)
	writers.Wait()
	verifySummaries(t, s)
}

// TestVerifyDuringClear clears the store between the check of a slot and its repair, which makes the findings obsolete.
func TestVerifyDuringClear(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	put(t, s, "{a}1", "x")
	slot := object.SlotOf("{a}")
	_, resets := s.shards.Batch(slot).Summaries.CopyOf(slot)
	if err := s.Clear(); err != nil {
		t.Fatal(err)
	}
	diff := &summary.Slot{Tombstones: 7}
	diff.Tree[2] = 5
	b := s.shards.Batch(slot)
	if !s.shards.Control(slot, func() {
		if err := b.RepairSummary(slot, diff, resets); err != nil {
			t.Error(err)
		}
	}) {
		t.Fatal("the shard is gone")
	}
	verifySummaries(t, s)
}
