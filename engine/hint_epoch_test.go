package engine

import (
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// writeAndDeliver writes a hint on top of a version that it has read, which may be nil, and returns it.
func writeAndDeliver(t *testing.T, s *Store, key object.Key, read *object.Object) *object.Object {
	t.Helper()
	runOn(t, s, &Task{Slot: key.Slot(), FallbackFor: modelOwners, Func: funcOf(func(access *Access) {
		if read != nil {
			access.Merge(key, read)
		}
		access.Edit(key).Put(cell, []byte("v"))
	})})
	return deliverHint(t, s, key)
}

func deliverHint(t *testing.T, s *Store, key object.Key) *object.Object {
	t.Helper()
	o, err := object.Decode(object.Append(nil, hintOf(t, s, key)))
	must(t, err)
	if !strike(t, s, key, modelOwners[0], o.Context.Digest()) {
		t.Fatal("the hint was not delivered")
	}
	return o
}

func TestAHintContinuesTheEpochOfTheLatestOne(t *testing.T) {
	s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
	defer closeStore(t, s)
	first := writeAndDeliver(t, s, key, nil)
	second := writeAndDeliver(t, s, key, first)
	if len(second.Context) != 1 || first.Context.CoversAll(second.Context) {
		t.Errorf("%v follows %v", second.Context, first.Context)
	}
	if stale := writeAndDeliver(t, s, key, first); stale.Context.CoversAll(second.Context) {
		t.Errorf("%v covers %v, which it has not read", stale.Context, second.Context)
	}
}

// The key has no hint before and after the other write, so its record does not show that.
func TestAnOptimisticHintSharesNoEpochWithAConcurrentOne(t *testing.T) {
	s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
	defer closeStore(t, s)
	first := writeAndDeliver(t, s, key, nil)
	var other *object.Object
	tx := &Txn{Tasks: []*Task{{Slot: key.Slot(), FallbackFor: modelOwners}}, Part: func(object.Key) int { return 0 }}
	tx.Func = funcOf(func(access *Access) {
		if !access.RunOptimistically() {
			return
		}
		access.Merge(key, first)
		access.Edit(key).Put(cell, []byte("w"))
		if other == nil {
			other = writeAndDeliver(t, s, key, first)
		}
	})
	done := make(chan struct{})
	if !s.Transact(tx, func() { close(done) }) {
		<-done
	}
	must(t, tx.Tasks[0].Err)
	if own := deliverHint(t, s, key); own.Context.CoversAll(other.Context) || other.Context.CoversAll(own.Context) {
		t.Errorf("%v and %v are not concurrent", own.Context, other.Context)
	}
}

// Reaping must notice an old version that has come and gone.
func TestKeyChangedCountsDeliveredHintsAndDroppedObjects(t *testing.T) {
	s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
	defer closeStore(t, s)
	before := s.KeyChanged(key)
	writeAndDeliver(t, s, key, nil)
	hinted := s.KeyChanged(key)
	put(t, s, key.Name, "v")
	do(t, s, key, func(access *Access) { access.Forget(key) })
	if dropped := s.KeyChanged(key); before >= hinted || hinted >= dropped {
		t.Errorf("%d, %d after a hint, and %d after an object", before, hinted, dropped)
	}
}
