package redis

import (
	"strings"
	"testing"
)

// While a new node imports keys, clients get LOADING, except for commands that access no keys. Internal clients may run
// everything.
func TestLoading(t *testing.T) {
	n := newNode(t)
	n.Load(true)
	if got := n.run(n.session(), "SET k v", "GET k", "SELECT 1"); strings.Count(got, "-LOADING ") != 2 ||
		!strings.HasSuffix(got, "+OK\r\n") {
		t.Errorf("while it loads: %q", got)
	}
	if got := string(n.NewInner("x").Run(batchOf("SET k v"))); got != "+OK\r\n" {
		t.Errorf("what it loads itself: %q", got)
	}
	n.Load(false)
	if got := n.run(n.session(), "GET k"); got != "$1\r\nv\r\n" {
		t.Errorf("after that: %q", got)
	}
}

// An internal client can select the internal database 255, but no other that clients lack.
func TestInner(t *testing.T) {
	n := newNode(t)
	inner := n.NewInner("x")
	for line, want := range map[string]string{"SELECT 15": "+OK", "SELECT 16": "-ERR DB index", "SELECT 255": "+OK"} {
		if got := string(inner.Run(batchOf(line))); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q", line, got)
		}
	}
	if got := n.run(n.session(), "SELECT 255"); !strings.HasPrefix(got, "-ERR DB index") {
		t.Errorf("a client selects the internal database: %q", got)
	}
}
