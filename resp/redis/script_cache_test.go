package redis

import (
	"bufio"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// A script that EVAL has run once at one node is found by every command that takes a hash at another.
func TestScriptsOfEvalAreKnownElsewhere(t *testing.T) {
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of return 1
	for _, lines := range [][]string{
		{"evalsha " + sha + " 0", "1"},
		{"evalsha_ro " + strings.ToUpper(sha) + " 1 k", "1"},
		{"script exists " + sha, "[1]"},
		{"script show " + sha, "return 1"},
		{"multi", "OK", "incr n", "QUEUED", "evalsha " + sha + " 0", "QUEUED", "exec", "[1 1]"},
		{"script flush", "OK", "script show " + sha, "NOSCRIPT No matching script."},
	} {
		a, b, _ := twoNodes(t)
		b.cluster.status = cluster.Status{Nodes: []cluster.NodeStatus{{ID: "b"}, {ID: "a", Alive: true}}}
		b.cluster.forwarded = func(_, _, commands string) (string, error) {
			words, err := readReply(bufio.NewReader(strings.NewReader(commands)))
			peer := a.session()
			peer.RemoteAddr = command.PeerAddress
			return a.run(peer, strings.Trim(fmt.Sprint(words), "[]")), err
		}
		a.expect(t, a.session(), "eval 'return 1' 0", "1",
			"kindred.script "+sha, "ERR only other nodes may send this command")
		b.expect(t, b.session(), lines...)
	}
}

func TestFunctionNamesIgnoreCase(t *testing.T) {
	n := newKeyspace(t)
	load := func(library, name string) string {
		return fmt.Sprintf("function load '#!lua name=%s\nredis.register_function(%q, function() return 1 end)'",
			library, name)
	}
	n.expect(t, n.session(), load("a", "Count"), "a", "fcall count 0", "1", "fcall COUNT 0", "1",
		load("b", "cOUNT"), "ERR Function cOUNT already exists")
}

// The commands of a script count once, although it runs again for the keys that it has not declared.
func TestCommandsOfScriptsAreCounted(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, `eval 'redis.call("set", "a", 1) redis.pcall("lpop", "a") redis.pcall("get") redis.call("get", "b")' 0`)
	info := n.run(s, "info commandstats")
	for _, want := range [][2]string{
		{"set:calls=1,", "rejected_calls=0,failed_calls=0"},
		{"lpop:calls=1,", "rejected_calls=0,failed_calls=1"},
		{"get:calls=1,", "rejected_calls=1,failed_calls=0"},
	} {
		_, rest, _ := strings.Cut(info, "cmdstat_"+want[0])
		if line, _, _ := strings.Cut(rest, "\r"); !strings.HasSuffix(line, want[1]) {
			t.Errorf("no line of %s with %s in %s", want[0], want[1], info)
		}
	}
}

// The first call after a change compiles the library. The others must not use the previous version meanwhile.
func TestAllCallsSeeALoadedLibrary(t *testing.T) {
	n := newKeyspace(t)
	for version := range 10 {
		n.expect(t, n.session(), fmt.Sprintf("function load replace '#!lua name=l\nfor i = 1, 1e5 do end "+
			`redis.register_function("f", function() return %d end)'`, version), "l")
		var calls sync.WaitGroup
		for range 8 {
			s := n.session()
			calls.Go(func() { n.expect(t, s, "fcall f 0", fmt.Sprint(version)) })
		}
		calls.Wait()
	}
}

// A flush overtakes a client that is compiling the script.
func TestNoScriptOutlivesAFlush(t *testing.T) {
	a, b, _ := twoNodes(t)
	text := strings.Repeat("do local x = 1 end ", 5000)
	for range 10 {
		a.expect(t, a.session(), "script load '"+text+"'", script.SHA(text))
		exists, s, began := "script exists "+script.SHA(text), b.session(), make(chan struct{})
		var compiling sync.WaitGroup
		compiling.Go(func() {
			close(began)
			b.run(s, exists)
		})
		<-began
		a.expect(t, a.session(), "script flush", "OK")
		compiling.Wait()
		b.expect(t, s, exists, "[0]")
	}
}
