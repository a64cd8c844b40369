package redis

import (
	"strings"
	"testing"
)

// A command without keys ends one transaction of an EXEC. The watch must still guard the writes that follow it.
func TestWatchGuardsWritesAfterACommandWithoutKeys(t *testing.T) {
	for _, leading := range []string{"client setname x", "get k; client setname x; memory stats"} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, strings.Split("set k old; watch k; multi; "+leading+"; set k mine", "; ")...)
		txns := 0
		n.cluster.beforeTxn = func() {
			if txns++; txns == 2 {
				n.run(n.session(), "set k theirs")
			}
		}
		if got := n.run(s, "exec", "get k"); got != "*-1\r\n$6\r\ntheirs\r\n" {
			t.Errorf("%s: %q", leading, got)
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
		"multi; incr k; client setname x; set j serial":                false,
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
