package redis

import (
	"strings"
	"testing"
)

// A command without keys ends one transaction of an EXEC. The watch must still guard the writes that follow it.
func TestWatchGuardsWritesAfterACommandWithoutKeys(t *testing.T) {
	for _, queued := range []string{
		"client setname x; set k mine", "get k; client setname x; memory stats; set k mine",
		"client setname x; flushdb", "select 1; client setname x; set k mine",
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, strings.Split("set k old; watch k; multi; "+queued, "; ")...)
		txns := 0
		n.cluster.beforeTxn = func() {
			if txns++; txns == 2 {
				n.run(n.session(), "set k theirs")
			}
		}
		if got := n.run(s, "exec", "get k"); got != "*-1\r\n$6\r\ntheirs\r\n" {
			t.Errorf("%s: %q", queued, got)
		}
	}
}

func TestAnExecOnSerialKeysIsNotSplit(t *testing.T) {
	for commands, refused := range map[string]bool{
		"multi; incr serial; client setname x; incr k":                 true,
		"multi; incr k; client setname x; incr serial":                 true,
		"multi; incr k; client setname x; quorum w 3 -- incr serial":   true,
		"multi; incr k; client setname x; quorum serial -- incr k":     true,
		"multi; incr k; client setname x; quorum serial; incr k":       true,
		"quorum serial; multi; incr k; client setname x; incr k":       true,
		"watch serial; multi; incr k; client setname x; incr k":        true,
		"quorum serial; quorum strict -- multi; incr k; hello; incr k": false,
		"multi; incr k; client setname x; set j serial":                false,
		"multi; incr serial; cluster countkeysinslot 1; incr k":        false,
		"multi; incr serial; info; cluster keyslot k; incr k":          false,
		"watch serial; multi; client setname x; incr k; incr serial":   false,
		"multi; incr serial; incr k; client setname x; client getname": false,
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, strings.Split(commands, "; ")...)
		got, written := n.run(s, "exec"), n.run(s, "exists k serial") != ":0\r\n"
		if strings.HasPrefix(got, "-EXECABORT") != refused || written == refused {
			t.Errorf("%s: %.80q, and written is %v", commands, got, written)
		}
	}
}

func TestAnAbortedExecKeepsTheSelectedDatabase(t *testing.T) {
	for _, queued := range []string{"incr a; incr b", "incr a; info; incr b", "incr k"} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, strings.Split("select 2; watch k; set k 1; multi; "+queued, "; ")...)
		n.expect(t, s, "exec", "{}", "get k", "1")
	}
}

// As in Redis, the protocol changes with the reply of HELLO.
func TestHelloInATransaction(t *testing.T) {
	for _, tt := range []struct{ from, to, head, tail string }{
		{"2", "3", "*3\r\n$-1\r\n%7\r\n", "_\r\n_\r\n"},
		{"3", "2", "*3\r\n_\r\n*14\r\n", "$-1\r\n$-1\r\n"},
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "hello "+tt.from, "multi", "get k", "hello "+tt.to, "get k")
		got := n.run(s, "exec", "get k")
		if !strings.HasPrefix(got, tt.head) || !strings.Contains(got, "proto\r\n:"+tt.to) ||
			!strings.HasSuffix(got, "*0\r\n"+tt.tail) {
			t.Errorf("from %s to %s: %q", tt.from, tt.to, got)
		}
	}
}
