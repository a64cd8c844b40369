package redis

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// slowEntries returns SLOWLOG, oldest first, as lines of microseconds and arguments.
func slowEntries(t *testing.T, n *node) (lines []string) {
	for _, e := range slices.Backward(n.reply(t, n.session(), batchOf("slowlog get -1")).([]any)) {
		lines = append(lines, fmt.Sprint(e.([]any)[2], e.([]any)[3]))
	}
	return lines
}

// newTimedNode returns a node whose clock advances only while t.slow runs, by a second.
func newTimedNode(t *testing.T, change ...func(*command.Options)) *node {
	var elapsed atomic.Int64
	slow := command.Spec{
		Name: "t.slow", Arity: -2, FirstKey: 1, LastKey: -1, KeyStep: 1, KeyFlags: []command.KeyFlags{command.KeyRW},
		Mode: cluster.Read | cluster.Write, Flags: command.WriteFlag, Complexity: "O(N)", Run: func(c *command.Call) {
			elapsed.Add(int64(time.Second))
			c.Reply.OK()
		},
	}
	began := time.Now()
	return newKeyspace(t, append(change, func(o *command.Options) {
		o.Table = command.NewTable(append(families(), slow))
		o.Now = func() time.Time { return began.Add(time.Duration(elapsed.Load())) }
	})...)
}

func TestSlowlogFindsTheSlowCommand(t *testing.T) {
	gets := strings.Repeat("get a; ", 200)
	for _, row := range [][2]string{ // a | separates batches
		{gets + "t.slow a b", "[t.slow a b]"},
		{"get a; get a; t.slow a b; get a", "[t.slow a b]"},
		{gets + "t.slow a; set a 1", "[t.slow a ... (timed with 201 more commands)]"},
		{"quorum r 1 -- t.slow a", "[t.slow a]"},
		{"multi | t.slow a | exec", "[t.slow a]"},
		{"multi | t.slow a b | exec", "[t.slow a b]"},
		{"multi | set a 1 | t.slow a | client setname x | exec", "[t.slow a ... (timed with 2 more commands)]"},
		{"multi; " + gets + "t.slow b; exec", "[t.slow b ... (timed with 200 more commands)]"},
	} {
		n := newTimedNode(t)
		n.settings.SlowlogSlowerThan = 10 * time.Millisecond
		s := n.session()
		for batch := range strings.SplitSeq(row[0], "|") {
			n.run(s, strings.Split(batch, ";")...)
		}
		if got := slowEntries(t, n); !slices.Equal(got, []string{"1000000 " + row[1]}) {
			t.Errorf("%s: %q", strings.Replace(row[0], gets, "200 gets; ", 1), got)
		}
	}
}

func TestTheCommandThatEndsASegmentIsTimedAlone(t *testing.T) {
	n := newTimedNode(t)
	n.run(n.session(), "get a", "get a", "t.slow a b")
	fields, _ := infoOf(t, n, n.session(), "info commandstats")
	if !strings.HasPrefix(fields["cmdstat_get"], "calls=2,usec=0,") ||
		!strings.HasPrefix(fields["cmdstat_t.slow"], "calls=1,usec=1000000,") {
		t.Error(fields)
	}
}

// With a threshold of 0, SLOWLOG lists the commands that have run, in order.
func TestSlowlogOfAllCommands(t *testing.T) {
	n := newTimedNode(t)
	n.settings.SlowlogSlowerThan = 0
	n.run(n.session(), "multi", "set a 1", "get a", "exec", "multi", "set a 2", "exec", "get", "get a",
		"multi", "set a 3", "discard", "watch a", "del a", "multi", "set a 4", "exec")
	want := "0 [multi]0 [set a 1]0 [get a]0 [multi]0 [set a 2]0 [get a]" +
		"0 [multi]0 [discard]0 [watch a]0 [del a]0 [multi]"
	if got := strings.Join(slowEntries(t, n), ""); got != want {
		t.Error(got)
	}
}

func TestPasswordsAfterQuorumAreNotLogged(t *testing.T) {
	for _, line := range []string{
		"quorum r 1 -- myconf set masterauth hidden", "quorum r 9 -- myconf set masterauth hidden",
		"quorum -- config set masterauth hidden", "quorum -- acl setusr u >hidden", "quorum r 1 auth hidden",
	} {
		for _, lines := range [][]string{{line}, {"multi", line}, {"multi", line, "exec"}} {
			n := newKeyspace(t, func(o *command.Options) {
				o.Renames = []command.Rename{{From: "config", To: "myconf"}}
			})
			n.settings.SlowlogSlowerThan = 0
			shown := n.monitor()
			n.run(n.session(), lines...)
			if got := fmt.Sprint(slowEntries(t, n), *shown); strings.Contains(got, "hidden") {
				t.Errorf("%q: %s", lines, got)
			}
		}
	}
}

var statsCounter = regexp.MustCompile(`(?m)^(?:keyspace_|total_error|errorstat_|cmdstat_)\S*`)

// countersOf returns the hits, calls and errors of an INFO, without times.
func countersOf(info string) map[string]bool {
	counters, times := map[string]bool{}, regexp.MustCompile(`,(usec|slowlog)\w*=[\d.]+`)
	for _, line := range statsCounter.FindAllString(info, -1) {
		counters[times.ReplaceAllString(line, "")] = true
	}
	return counters
}

// The expected values are those of Redis 8.8.
func TestCommandsOfExecAreCountedByTheirReplies(t *testing.T) {
	const ok, failed = ",rejected_calls=0,failed_calls=0", ",rejected_calls=0,failed_calls=1"
	for _, other := range []string{"llen l", "get b", "client setname x", "quorum r 1 -- get b"} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "rpush l 1", "multi", other, "incr l", "exec", "multi", other, "decr l", "exec")
		n.run(s, "watch l", "rpush l 2", "multi", other, "lpop l", "exec")
		got := countersOf(n.run(s, "info everything"))
		for _, want := range []string{
			"total_error_replies:2", "errorstat_WRONGTYPE:count=2", "cmdstat_exec:calls=3" + ok,
			"cmdstat_incr:calls=1" + failed, "cmdstat_decr:calls=1" + failed,
		} {
			if !got[want] || got["cmdstat_lpop:calls=1"+ok] {
				t.Errorf("%s: want %s, and no LPOP, in %v", other, want, slices.Sorted(maps.Keys(got)))
			}
		}
	}
}

func TestCountersAreThoseOfRedis(t *testing.T) {
	fill := []string{"flushall", "set s v", "zadd z 1 a 2 b", "xadd x 1-1 a b", "xgroup create x g 0"}
	counted := func(info string) []string {
		isSetup := func(line string) bool { return strings.HasPrefix(line, "cmdstat_config") }
		return slices.DeleteFunc(slices.Sorted(maps.Keys(countersOf(info))), isSetup)
	}
	redis := connectRedis(t, testkit.Redis8.Start(t))
	for _, line := range []string{
		`eval 'redis.pcall("incr", "s")' 0`, `eval 'redis.pcall("lpop", "s") redis.pcall("lpop", "s")' 1 s`,
		`eval 'return redis.pcall("lpop", "s")' 1 s`, `eval 'redis.call("lpop", "s")' 1 s`,
		`eval 'pcall(redis.call, "lpop", "s")' 1 s`, `eval 'redis.pcall("incr", "s") error("other")' 1 s`,
		`eval 'redis.pcall("lpop", "s") redis.call("lpop", "s")' 1 s`, `eval 'redis.pcall("nope")' 0`,
		`eval 'redis.call("nope")' 0`, `eval 'redis.pcall("get")' 0`, `eval 'redis.call("get")' 0`,
		`eval 'redis.pcall("lpop", "s") redis.pcall("lpop", "z") redis.pcall("incr", "s")' 0`,
		"bzpopmin z 0", "bzpopmax no z 0", "bzpopmin s 0", "bzmpop 0 2 no z min", "zmpop 2 no z min", "zpopmin z",
		"copy s t", "copy s {s}t", "copy s z", "copy no t", "copy no {no}t", "copy s s db 1", "rename s t", "move s 1",
		"xreadgroup group g c streams no >", "xreadgroup group no c streams x >",
		"xreadgroup group g c streams x x > 0",
	} {
		n := newKeyspace(t)
		lines := append(slices.Clone(fill), "config resetstat", line)
		redis.doAll(batchOf(lines...))
		n.run(n.session(), fill...)
		n.run(n.session(), "config resetstat")
		n.run(n.session(), line)
		want := counted(fmt.Sprint(plain(redis.doAll(batchOf("info everything"))[0])))
		if got := counted(n.run(n.session(), "info everything")); !slices.Equal(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", line, got, want)
		}
	}
}

func TestARefusedCommandAfterQuorumIsNotCalled(t *testing.T) {
	for _, line := range []string{
		"quorum r 9 -- get a", "quorum nonsense -- get a", "quorum r 1 -- watch a", "quorum r 1 -- flushall",
	} {
		n := newKeyspace(t, func(o *command.Options) { o.Renames = []command.Rename{{From: "flushall"}} })
		n.run(n.session(), "multi", line, "exec")
		got := slices.Sorted(maps.Keys(countersOf(n.run(n.session(), "info commandstats errorstats"))))
		want := []string{
			"cmdstat_exec:calls=1,rejected_calls=0,failed_calls=0",
			"cmdstat_multi:calls=1,rejected_calls=0,failed_calls=0",
			"cmdstat_quorum:calls=1,rejected_calls=0,failed_calls=1", "errorstat_ERR:count=1",
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestDiscardedRunsCountNoLookups(t *testing.T) {
	slow := fmt.Sprintf(`local t = redis.call("time") repeat local u = redis.call("time") `+
		`until (u[1] - t[1]) * 1e6 + u[2] - t[2] > %d`, 3*transaction.MaxLockTime.Microseconds())
	for line, want := range map[string][2]string{
		`eval 'redis.call("get", "w_1") redis.call("get", "no") ` + slow + `' 0`: {"1", "1"},
		`eval 'redis.call("get", "w_1") redis.call("get", "w_2")' 0`:             {"1", "1"},
		"sort l by w_*": {"2", "1"},
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "set w_1 1", "rpush l 1 2", line)
		fields, _ := infoOf(t, n, s, "info stats")
		if got := [2]string{fields["keyspace_hits"], fields["keyspace_misses"]}; got != want {
			t.Errorf("%s: hits and misses are %v, want %v", line, got, want)
		}
	}
}

// monitor returns the lines that MONITOR will show on a node, without their times.
func (n *node) monitor() *[]string {
	shown := new([]string)
	n.cluster.monitor = feed.NewMonitor(feed.MonitorOptions{Show: func(line []byte, _ bool) {
		_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
		*shown = append(*shown, strings.NewReplacer(`"`, "", " 127.0.0.1:5000", "").Replace(text))
	}})
	n.cluster.monitor.Follow(true, false)
	return shown
}

// A node with a full disk reports what it forwards as if it had run it. Its peer reports only the calls of scripts.
func TestForwardedRequestsAreReportedAtTheirOrigin(t *testing.T) {
	full := newKeyspace(t, func(o *command.Options) { o.DiskFull = func() bool { return true } })
	peer, plain := newKeyspace(t), newKeyspace(t)
	full.cluster.forwarded = func(_, _, commands string) (string, error) {
		s := peer.session()
		s.RemoteAddr, s.Forwarded = command.PeerAddress, true
		var batch [][][]byte
		for rest := []byte(commands); len(rest) > 0; {
			var n int
			n, rest, _ = command.Header(rest)
			batch = append(batch, make([][]byte, n))
			for i := range n {
				batch[len(batch)-1][i], rest, _ = command.BulkOf(rest)
			}
		}
		return peer.serve(s, batch), nil
	}
	atFull, atPeer, want := full.monitor(), peer.monitor(), plain.monitor()
	counters := func(n *node) map[string]bool { return countersOf(n.run(n.session(), "info commandstats errorstats")) }
	for _, n := range []*node{full, plain} {
		n.run(n.session(), "mset a x b 1", "multi", "incr a", "select 2", "eval return 0", "incr b", "exec",
			"eval return 1 a")
	}
	if !slices.Equal(*atFull, *want) || len(*atPeer) > 0 {
		t.Errorf("the origin shows %q, and its peer %q; want %q", *atFull, *atPeer, *want)
	}
	if got, want, other := counters(full), counters(plain), counters(peer); !maps.Equal(got, want) || len(other) > 0 {
		t.Errorf("the origin counts %v, and its peer %v; want %v", got, other, want)
	}
	*atFull, *atPeer = nil, nil
	full.run(full.session(), `eval 'redis.call("del", "a")' 1 a`)
	if len(*atFull) != 1 || !slices.Equal(*atPeer, []string{"[0 lua] del a"}) {
		t.Errorf("the origin shows %q, and its peer %q", *atFull, *atPeer)
	}
}

func TestStatisticsCommandsFollowTheirPipeline(t *testing.T) {
	for _, tt := range []struct{ lines, want string }{
		{"config resetstat;info commandstats", ""},
		{"slowlog reset;slowlog get", ""},
		{"commandlog reset slow;slowlog get", ""},
		{"slowlog get", "incr"},
		{"slowlog len", ":1\r\n:1\r\n"},
		{"commandlog get 9 slow", "incr"},
		{"commandlog len slow", ":1\r\n:1\r\n"},
		{"latency histogram", "incr"},
	} {
		n := newKeyspace(t)
		n.settings.SlowlogSlowerThan = 0
		got := n.run(n.session(), strings.Split("incr k;"+tt.lines, ";")...)
		if !strings.Contains(got, tt.want) || (tt.want == "" && strings.Contains(got, "incr")) {
			t.Errorf("%s: %q", tt.lines, got)
		}
	}
}

func TestSlowlogKeepsBoundedEntriesWithoutSecrets(t *testing.T) {
	n := newNode(t)
	n.settings.SlowlogSlowerThan, n.settings.SlowlogMaxLen = 0, 8
	s := n.session()
	n.run(s, "t.mset"+strings.Repeat(" k v", 20), "t.set k '"+strings.Repeat("x", 130)+"'", "auth default hidden",
		"hello 3 auth default hidden setname shown", "config set requirepass hidden",
		"quorum r 1 -- auth hidden", "nope")
	got := n.reply(t, s, batchOf("slowlog get")).([]any)
	var commands [][]any
	for _, e := range got {
		commands = append(commands, e.([]any)[3].([]any))
	}
	slices.Reverse(commands)
	if len(commands) != 6 || len(commands[0]) != 32 || commands[0][31] != "... (10 more arguments)" ||
		commands[1][2] != strings.Repeat("x", 128)+"... (2 more bytes)" {
		t.Errorf("%v", commands)
	}
	for _, c := range commands {
		if slices.Contains(c, any("hidden")) {
			t.Errorf("a password is shown: %v", c)
		}
	}
	if !slices.Contains(commands[3], any("shown")) {
		t.Errorf("too much is hidden: %v", commands[3])
	}
	for range 20 {
		n.run(s, "ping")
	}
	if got := n.run(s, "slowlog len"); got != ":8\r\n" {
		t.Errorf("length %q", got)
	}
	if e := n.reply(t, s, batchOf("slowlog get 1")).([]any)[0].([]any); e[4] != "127.0.0.1:5000" || e[5] != "shown" {
		t.Errorf("%v", e)
	}
}

func TestSlowlogEntriesHaveTheConfiguredSize(t *testing.T) {
	n := newNode(t)
	n.settings.SlowlogSlowerThan, n.settings.SlowlogMaxArgs, n.settings.SlowlogMaxArgBytes = 0, 3, 6
	s := n.session()
	n.run(s, "t.mset 123456789 v k v")
	entry := n.reply(t, s, batchOf("slowlog get 1")).([]any)[0].([]any)
	if got := fmt.Sprint(entry[3]); got != "[t.mset 123456... (3 more bytes) ... (3 more arguments)]" {
		t.Error(got)
	}
}

// TestSlowCommandsBeforeOneThatMayWait checks that the batch copy made by a blocking command omits the commands before
// it.
func TestSlowCommandsBeforeOneThatMayWait(t *testing.T) {
	for _, line := range []string{"xread streams x 0", "xread block 1 streams x 0", "blpop l 0.001"} {
		n := newKeyspace(t)
		n.settings.SlowlogSlowerThan = 0
		s := n.session()
		n.replies(t, s, batchOf("set a 1", "set b 2", line))
		var names []any
		for _, e := range n.reply(t, s, batchOf("slowlog get")).([]any) {
			names = append(names, e.([]any)[3].([]any)[0])
		}
		if want := []any{strings.Fields(line)[0], "set", "set"}; !slices.Equal(names, want) {
			t.Errorf("%s: the log has %v, want %v", line, names, want)
		}
	}
}
