package coordinator

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// TestBatchLog checks that an entry is kept until it is released or its sender is lost, that old entries expire, and
// that the size is bounded.
func TestBatchLog(t *testing.T) {
	var k batchLog
	now := time.Now()
	keep := func(from string, id uint64, at time.Time, size int) bool {
		return k.keep(from, &batchLogEntry{id: id, at: at, items: make([]byte, size)})
	}
	for id := range uint64(4) {
		if !keep("a", id, now, 10) || !keep("b", id, now, 10) {
			t.Fatal("there is room, and a bundle is not kept")
		}
	}
	k.end("a", 2)
	k.end("c", 2)
	if keep("c", 1, now, maxBatchLog) {
		t.Error("a bundle is kept for which there is no room")
	}
	ids := func(all []*batchLogEntry) (out []uint64) {
		for _, b := range all {
			out = append(out, b.id)
		}
		return out
	}
	if got := ids(k.take("a", now)); !slices.Equal(got, []uint64{0, 1, 3}) {
		t.Errorf("of node a there are %d", got)
	}
	if got := ids(k.take("a", now)); got != nil {
		t.Errorf("of node a there are %d again", got)
	}
	keep("b", 9, now.Add(batchLogTTL+1), 10)
	if got := ids(k.take("b", now.Add(batchLogTTL+1))); !slices.Equal(got, []uint64{9}) {
		t.Errorf("of node b there are %d", got)
	}
	if k.size != 0 || len(k.of) != 0 {
		t.Errorf("%d bytes of %d nodes are left", k.size, len(k.of))
	}
}

func TestBatchLogHasKeysUntilTheyAreReplayed(t *testing.T) {
	var k batchLog
	now := time.Now()
	key, o, _ := sampleChange()
	entry := &batchLogEntry{at: now, items: appendReplicateItem(nil, key, object.Append(nil, o), nil)}
	k.keep("a", entry)
	if !k.hasKey(key, now) || k.hasKey(object.Key{DB: key.DB + 1, Name: key.Name}, now) {
		t.Error("an entry must have its own key, and no other of the slot")
	}
	if k.take("a", now); !k.hasKey(key, now) {
		t.Error("the key is missing during the replay")
	}
	if k.replayed(entry); k.hasKey(key, now) {
		t.Error("the key is left after the replay")
	}
}

// FuzzBatchLogEntry decodes arbitrary bytes as a batch log entry. The decoded items must add up to the input.
func FuzzBatchLogEntry(f *testing.F) {
	key, o, delta := sampleChange()
	f.Add(appendReplicateItem(appendReplicateItem(nil, key, object.Append(nil, o), nil), key, nil,
		object.AppendDelta(nil, delta)))
	f.Add([]byte{0})
	f.Fuzz(func(t *testing.T, b []byte) {
		all, err := decodeBatchLogEntry(b)
		if err != nil {
			return
		}
		var again []byte
		for _, item := range all {
			again = append(again, item.item...)
		}
		if !bytes.Equal(again, b) {
			t.Errorf("%q became %q", b, again)
		}
	})
}
