package transport

import (
	"net"
	"slices"
	"strings"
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

// halves is a socket that accepts half of a push, and all of a blocking write.
type halves struct {
	net.Conn
	writes
}

func (h *halves) send(b []byte) (int, error)  { return h.writes.send(b[:len(b)/2]) }
func (h *halves) Write(b []byte) (int, error) { return h.writes.send(b) }

func TestTheWriterContinuesAPartialPush(t *testing.T) {
	socket, long := &halves{}, strings.Repeat("ab", keptBuffer)
	w := &endpoint{conn: socket, send: socket, idle: true, wake: make(chan struct{}, 1), buf: []byte(long)}
	w.push()
	<-w.wake
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.buf = append(w.buf, "next"...); w.backlog() > 0; w.writeOnce() {
		w.shrink()
	}
	if got := strings.Join(socket.writes, ""); got != long+"next" || w.written != uint64(len(got)) {
		t.Errorf("%d bytes were written, and %d counted", len(got), w.written)
	}
	if w.shrink(); cap(w.buf)+cap(w.out) > keptBuffer {
		t.Error("an idle connection keeps a large buffer")
	}
}
