package coordinator

import (
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// TestLeftovers: a key is looked at once, and again only when that has failed.
func TestLeftovers(t *testing.T) {
	var l leftovers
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
