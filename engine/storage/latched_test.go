package storage

import (
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// Readers that look keys up one partition at a time rely on MultiKeySequence.
func TestLatchedCommitsOfSeveralRecordsAreCounted(t *testing.T) {
	db := open(t, nil, 2)
	defer db.Close()
	keys := []Key{Objects.Key(object.Key{Name: "a"}), Objects.Key(object.Key{Name: "b"})}
	b := db.NewBatch()
	l := b.Latched()
	defer l.Release()
	l.Cover(keys)
	for i, want := range []uint64{0, 1} {
		for _, key := range keys[:i+1] {
			b.Put(&key, []byte{byte(Live)}, 0, 0)
		}
		l.Commit()
		if got := db.MultiKeySequence(); got != want {
			t.Errorf("after a commit of %d records the sequence is %d, want %d", i+1, got, want)
		}
	}
}
