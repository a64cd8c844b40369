package redis

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

var (
	// shownClient is the beginning of a line of MONITOR with what differs from run to run.
	shownClient = regexp.MustCompile(`\+\d{10}\.\d{6} \[(\d+) (?:unix:/[^\]]*|127\.0\.0\.1:\d+)\]`)
	shownScript = regexp.MustCompile(`\+\d{10}\.\d{6} (\[\d+ lua\])`)
)

// shownLines returns the lines that a monitor received, without pings.
func shownLines(got string) []string {
	got = shownScript.ReplaceAllString(shownClient.ReplaceAllString(got, "[$1 client]"), "$1")
	return slices.DeleteFunc(strings.SplitAfter(got, "\n"), func(line string) bool {
		return !strings.HasPrefix(line, "[") || strings.Contains(line, `"ping" "turn-`)
	})
}

// MONITOR shows what Redis shows, in its order: without passwords, and without commands of administrators.
func TestMonitorAgreesWithRedis(t *testing.T) {
	theirs, ours := talkersAtBoth(t)
	var shown [2]strings.Builder
	for _, line := range []string{
		"1: monitor", "2: ping", "2: PING x", `2: set a 'x "y" \ ` + "\x00\x07\x08\t\n\x0b\x0c\r\x7f\xff'",
		"2: select 3", "2: set a 1", "2: get", "2: nope a", "2: lpush a 1", "2: mget a b c",
		"2: auth pw", "2: auth user pw", "2: hello 3 auth default pw setname x", "2: hello 2 setname x",
		"2: config get port", "2: config set requirepass ''", "2: acl whoami", "2: acl setuser x >pw",
		"2: client setname x", "2: client id", "2: client list", "2: info server", "2: command count",
		"2: client reply skip; set a 2; get a",
		"2: multi; set b 1; select 2; get b; exec", "2: multi; discard", "2: multi; get; exec",
		"2: multi; set b 1; config get port; get b; exec", "2: multi; set {k}a 1; get {k}b; exec",
		"2: watch b", "2: multi; set b 1; exec", "2: watch b", "3: select 2; set b 2", "2: multi; set b 1; exec",
		"2: multi; dbsize; get b; exec",
		`2: eval 'redis.call("set", KEYS[1], "v") return redis.call("get", KEYS[1])' 1 k`,
		"2: eval 'return redis.call(\"nope\")' 0", "2: eval 'this is wrong' 0", "2: evalsha 0123 0",
		`2: multi; eval 'redis.call("select", 4) return redis.call("get", KEYS[1])' 1 k; get k; exec`,
		"2: script load 'return 1'",
		"2: function load '#!lua name=l\nredis.register_function(\"f\", function() return redis.call(\"get\", \"k\") " +
			"end)'", "2: fcall f 0", "2: fcall g 0",
		"2: rpush l 1 2", "2: blpop l 0", "2: blpop l nope", "2: publish c x", "2: subscribe c", "2: get a",
		"2: unsubscribe c", "2: cluster info", "2: dbsize", "2: flushdb", "2: sort a", "2: object encoding a",
		"2: xadd s * a b", "2: xread count 1 streams s 0", "2: wait 0 0", "2: multi; monitor; exec",
		"2: slowlog get", "2: reset", "2: ping",
		"1: monitor", "1: get a", "1: set a 1", "1: publish a b", "1: echo x", "1: info server", "1: reset", "2: ping",
		"1: get a", "1: ping",
	} {
		shown[0].WriteString(heard(theirs.say(line))["1"])
		shown[1].WriteString(heard(ours.say(line))["1"])
	}
	plain := func(b *strings.Builder) string {
		return strings.NewReplacer(`\r\n`, "\n", `\\`, `\`, `\"`, `"`).Replace(b.String())
	}
	want, got := shownLines(plain(&shown[0])), shownLines(plain(&shown[1]))
	for i := range min(len(want), len(got)) {
		if got[i] != want[i] {
			t.Fatalf("line %d of %d:\nours:   %stheirs: %s", i, len(want), got[i], want[i])
		}
	}
	if len(got) != len(want) || len(want) < 60 {
		t.Errorf("%d lines, want %d", len(got), len(want))
	}
}

// A blocking command is shown once, when it starts. Long commands are truncated.
func TestMonitorShowsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial := serveClients(t, newNode(t))
		a, b, c := dial(), dial(), dial()
		a.do("monitor")
		next := func() string {
			t.Helper()
			_, line, _ := strings.Cut(fmt.Sprint(a.receive()), "] ")
			return line
		}
		for _, line := range []string{"blpop l 0", "xread block 0 streams l2 $"} {
			b.send(line)
			if got, want := next(), `"`+strings.ReplaceAll(line, " ", `" "`)+`"`; got != want {
				t.Errorf("a client waits, and %s is shown", got)
			}
			c.do(map[bool]string{true: "rpush l x", false: "xadd l2 * f v"}[line[0] == 'b'])
			b.receive()
			next()
		}
		long := func(args ...string) {
			w := resp.Writer{}
			w.Array(len(args))
			for _, arg := range args {
				w.BulkString(arg)
			}
			if _, err := b.conn.Write(w.Buf); err != nil {
				t.Fatal(err)
			}
			b.receive()
		}
		long("echo", strings.Repeat("x", command.LongestShown+10))
		if got, want := next(),
			`"echo" "`+strings.Repeat("x", command.LongestShown)+`... (10 more bytes)"`; got != want {
			t.Errorf("%d bytes are shown, ending in %q", len(got), got[len(got)-30:])
		}
		args := []string{"mset"}
		for i := range 40 {
			args = append(args, fmt.Sprint("k", i), strings.Repeat("y", command.LongestShown))
		}
		long(args...)
		if got := next(); len(got) > command.LongestLine+2*command.LongestShown ||
			!strings.HasSuffix(got, ` more arguments)"`) {
			t.Errorf("%d bytes are shown, ending in %q", len(got), got[max(0, len(got)-30):])
		}
	})
}
