package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// TestOrphans checks that a key is examined once, and again only after a failure.
func TestOrphans(t *testing.T) {
	var l orphans
	key := object.Key{Name: "k"}
	for _, settled := range []bool{false, true} {
		if _, known := l.note(key); known {
			t.Fatal("a key that nobody looks at is known")
		}
		if done, known := l.note(key); done || !known {
			t.Fatalf("while it is looked at: settled %t, known %t", done, known)
		}
		l.end(key, settled)
	}
	if done, known := l.note(key); !done || !known {
		t.Errorf("when it was settled: settled %t, known %t", done, known)
	}
}
