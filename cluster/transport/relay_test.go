package transport

import (
	"slices"
	"testing"
)

// writes is a socket that takes everything.
type writes []string

func (w *writes) send(b []byte) (int, error) {
	*w = append(*w, string(b))
	return len(b), nil
}

// Messages sent while readers are active are written together when the first reader finishes.
func TestRelay(t *testing.T) {
	var r relay
	var written writes
	w := &endpoint{send: &written, idle: true}
	add := func(text string) {
		t.Helper()
		if w.buf = append(w.buf, text...); !r.defers(w) {
			t.Fatalf("nobody is to write %q", text)
		}
	}
	r.begin()
	r.begin()
	add("a")
	add("b")
	r.end()
	add("c")
	r.end()
	if want := (writes{"ab", "c"}); !slices.Equal(written, want) {
		t.Errorf("the writes are %q, want %q", written, want)
	}
	if r.defers(w) {
		t.Error("a message is left to readers that have ended")
	}
}
