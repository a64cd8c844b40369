package redis

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/eval"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// TestScriptsOnTheStore runs the differential scripts of package script on a real node and on redis-server.
func TestScriptsOnTheStore(t *testing.T) {
	text, err := os.ReadFile("../script/testdata/scripts.lua")
	if err != nil {
		t.Fatal(err)
	}
	for _, proto := range []string{"2", "3"} {
		r, n := startRedis(t), newKeyspace(t)
		s := n.session()
		both := func(args ...string) {
			t.Helper()
			var command [][]byte
			for _, arg := range args {
				command = append(command, []byte(arg))
			}
			theirs, ours := r.do(command...), n.replies(t, s, [][][]byte{command})[0]
			if args[0] != "hello" && !reflect.DeepEqual(ours, theirs) {
				t.Errorf("%q\nours   %.300v\ntheirs %.300v", args, ours, theirs)
			}
		}
		both("hello", proto)
		for line := range strings.SplitSeq(strings.TrimSuffix(string(text), "\n"), "\n") {
			both("eval", line, "2", "{k}1", "{k}2", "a1", "a2")
		}
	}
}

func TestScripts(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of return 1
	n.expect(t, s,
		"eval 'return {KEYS[1],ARGV[1]}' 1 k a", "[k a]",
		"evalsha "+sha+" 0", eval.ErrNoScript, "evalsha abc 0", eval.ErrNoScript,
		"script exists "+sha, "[0]", "eval 'return 1' 0", "1", "evalsha "+sha+" 0",
		"1", "evalsha "+strings.ToUpper(sha)+" 0", "1",
		"eval 'return 1' x", command.ErrNotInteger, "eval 'return 1' 2 a", eval.ErrKeysBeyond,
		"eval 'return 1' -1", eval.ErrNegative,
		"script exists "+sha+" x", "[1 0]",
		"script flush", "OK", "script exists "+sha, "[0]", "evalsha "+sha+" 0", eval.ErrNoScript,
		"script load 'return 1'", sha, "evalsha_ro "+sha+" 0", "1",
		"script load 'return if'",
		"ERR Error compiling script (new function): user_script:1: unexpected symbol near 'if'",
		"script flush soon", eval.ErrScriptFlush, "script flush async", "OK",
		"script kill", eval.ErrNotBusy, "script debug no", "OK",
		`eval 'redis.call("set",KEYS[1],1) return redis.call("incr",KEYS[1])' 1 n`, "2",
		`eval_ro 'return redis.call("get",KEYS[1])' 1 n`, "2",
		`eval 'return redis.call("get","n")..redis.call("incr","{other}m")' 0`, "21",
		`eval 'redis.call("set","a",1) redis.call("set","b",2) return redis.call("nothing")' 0`,
		"ERR Unknown Redis command called from script script: 44092bcd63a675ccf4fa317edae2f77c2a19f5fd, on "+
			"@user_script:1.",
		"mget a b", "[1 2]",
	)
}

func TestScriptFlags(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	run := func(want string, args ...string) {
		t.Helper()
		var command [][]byte
		for _, arg := range args {
			command = append(command, []byte(arg))
		}
		if got := plain(n.replies(t, s, [][][]byte{command})[0]); got != want {
			t.Errorf("%q: got %v, want %s", args, got, want)
		}
	}
	run(transaction.ErrWritesInRO, "eval_ro", "#!lua\nreturn 'x'", "0")
	run("x", "eval_ro", "#!lua flags=no-writes\nreturn 'x'", "0")
	run("x", "eval", "#!lua flags=no-cluster\nreturn 'x'", "0")
	run(eval.ErrWriteInRO, "eval", "#!lua flags=no-writes\nreturn redis.pcall('set','a','b')", "0")
	run(eval.ErrWriteInRO, "eval_ro", "return redis.pcall('set','a','b')", "0")
	run(eval.ErrWriteInRO, "eval_ro", "return redis.pcall('publish','a','b')", "0")
	s.Persona = frontend.Cluster
	run(transaction.ErrClusterFlag, "eval", "#!lua flags=no-cluster\nreturn 'x'", "0")
	run("OK", "eval", "#!lua\nreturn redis.call('set','a','b')", "0")
}

// begun starts a script on another client and, once it is running, returns the channel for its reply.
func (n *node) begun(t *testing.T, line ...string) <-chan any {
	t.Helper()
	var args [][]byte
	for _, arg := range line {
		args = append(args, []byte(arg))
	}
	reply := make(chan any, 1)
	s := n.session()
	go func() { reply <- plain(n.replies(t, s, [][][]byte{args})[0]) }()
	for {
		if n.RunningScripts() > 0 {
			return reply
		}
		runtime.Gosched()
	}
}

// A script that loops until another client sets a key would never end in Redis. Here it does not block that key, and
// its effects are applied atomically afterwards.
func TestSlowScriptsKeepNobodyWaiting(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	reply := n.begun(t, "eval", `
		redis.call("set", "{k}a", 1)
		while not redis.call("get", "{k}go") do end
		redis.call("xadd", "{k}stream", "maxlen", "~", 10, "*", "a", 1)
		return redis.call("incr", KEYS[1])`, "1", "{k}a")
	n.expect(t, s, "exists {k}a {k}stream", "0", "set {k}go 1", "OK")
	if got := <-reply; got != int64(2) {
		t.Errorf("the script returns %v", got)
	}
	n.expect(t, s, "get {k}a", "2", "xlen {k}stream", "1")
}

// A slow script's commands are replayed when it ends, in the databases that it had selected.
func TestSlowScriptsKeepTheirDatabases(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	reply := n.begun(t, "eval", `
		redis.call("set", "a", 0)
		redis.call("select", 1)
		redis.call("set", "a", 1)
		while not redis.call("get", "go") do end
		return redis.call("get", "a")`, "0")
	n.expect(t, s, "select 1", "OK", "set go 1", "OK")
	if got := <-reply; got != "1" {
		t.Errorf("the script returns %v", got)
	}
	n.expect(t, s, "get a", "1", "select 0", "OK", "get a", "0")
}

func TestKilledScriptsChangeNothing(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s, "function kill", eval.ErrNotBusy)
	reply := n.begun(t, "eval", `redis.call("set", KEYS[1], 1) while true do end`, "1", "k")
	n.expect(t, s, "function kill", eval.ErrNotBusy, "script kill", "OK")
	if got := fmt.Sprint(<-reply); !strings.HasPrefix(got, "ERR "+eval.ErrScriptKilled+" script: ") {
		t.Errorf("the killed script returns %v", got)
	}
	n.expect(t, s, "exists k", "0", "script kill", eval.ErrNotBusy, "eval 'return 1' 0", "1")
}

// A script that holds too much memory is ended, and leaves nothing.
func TestGreedyScriptsChangeNothing(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	got := fmt.Sprint(n.reply(t, s,
		batchOf(`eval 'redis.call("set", KEYS[1], 1) local s = "x" while true do s = s .. s end' 1 k`)))
	if !strings.HasPrefix(got, "ERR not enough memory script: ") {
		t.Errorf("the script returns %v", got)
	}
	n.expect(t, s, "exists k", "0")
}

// Each command of a script needs the permission of the user that runs it.
func TestScriptsObeyUsers(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s,
		"acl setuser u on >p +@all -incr ~a* resetchannels", "OK", "auth u p", "OK",
		`eval 'return redis.call("set", KEYS[1], 1)' 1 a`, "OK",
		`eval 'return redis.pcall("incr", KEYS[1])' 1 a`,
		"ERR ACL failure in script: User u has no permissions to run the 'incr' command",
		`eval 'return redis.pcall("set", "b", 1)' 0`, "ERR ACL failure in script: No permissions to access a key",
		`eval 'return {tostring(redis.acl_check_cmd("get", "a")), tostring(redis.acl_check_cmd("get", "b")), `+
			`tostring(redis.acl_check_cmd("incr", "a"))}' 0`,
		"[true false false]",
		`eval 'return select(2, pcall(redis.acl_check_cmd, "get"))' 0`,
		"ERR Wrong number of args for redis.acl_check_cmd()",
		`eval 'return redis.acl_check_cmd("nothing")' 0`,
		"ERR Invalid command passed to redis.acl_check_cmd() script: b70c2ea6376177c2d6c9431cf9a58429a85123c8, on "+
			"@user_script:1.",
	)
}

// A script loaded through one node runs through any node, and through none after a flush.
func TestScriptsBelongToTheCluster(t *testing.T) {
	const (
		sha  = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of return 1
		code = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
	)
	a, b, shared := twoNodes(t)
	sa, sb := a.session(), b.session()
	a.expect(t, sa, "script load 'return 1'", sha)
	b.expect(t, sb, "script exists "+sha, "[1]", "evalsha "+sha+" 0", "1", "script flush", "OK")
	a.expect(t, sa, "evalsha "+sha+" 0", eval.ErrNoScript, "eval 'return 1' 0", "1")
	b.expect(t, sb, "script flush", "OK")
	a.expect(t, sa, "evalsha "+sha+" 0", eval.ErrNoScript, "script load 'return 1'", sha)

	a.expect(t, sa, "function load '"+strings.ReplaceAll(code, "'", `"`)+"'", "lib", "fcall f 0", "1")
	b.expect(t, sb, "fcall f 0", "1", "function delete lib", "OK")
	a.expect(t, sa, "fcall f 0", "ERR Function not found")

	late := newKeyspace(t) // it joins when all has happened
	late.Share(shared)
	late.expect(t, late.session(), "evalsha "+sha+" 0", "1")
}

// A script may read as much as it likes, and publish; what it publishes goes out once.
func TestScriptsReadLargeCollections(t *testing.T) {
	o := engine.DefaultOptions()
	o.InlineBytes = 0 // elements are in trees
	n := newKeyspaceOver(t, o)
	s := n.session()
	n.expect(t, s,
		`eval 'for i = 1, 10000, 500 do local t = {} for j = i, i + 499 do t[#t+1] = j t[#t+1] = j end
			redis.call("hset", KEYS[1], unpack(t)) end return #redis.call("hgetall", KEYS[1])' 1 h`, "20000",
		`eval 'return #redis.call("hgetall", KEYS[1])' 1 h`, "20000",
		`eval 'return #redis.call("hgetall", "h") + #redis.call("hkeys", "h")' 0`, "30000",
		`eval 'return redis.call("publish", "c", "x")' 0`, "0",
		`eval 'redis.call("incr", "n") redis.call("select", 1) return redis.call("incr", "n")' 0`, "1", "get n", "1",
		`eval 'redis.call("rpush", KEYS[1], 1) return redis.call("blpop", KEYS[1], 0)' 1 l`, "[l 1]",
		`eval 'return redis.call("blpop", KEYS[1], 0)' 1 l`, "{}",
		`eval 'redis.call("set", "a", 1) redis.call("flushall") return redis.call("dbsize")' 0`, "0", "dbsize", "0",
		`eval 'return redis.call("config", "get", "port")' 0`,
		"ERR This Redis command is not allowed from script script: f169fa8b33fd162bfe5480d23d92bfd10a3ff870, on "+
			"@user_script:1.",
	)
}

// A script with too many commands to record locks its keys, but only for a limited time.
func TestScriptsInTransactionsAreBounded(t *testing.T) {
	var settings atomic.Pointer[command.Settings]
	n := newKeyspace(t, func(o *command.Options) {
		settings.Store(o.Settings())
		o.Settings = settings.Load
	})
	strict := *n.settings
	strict.BusyReplyThreshold = time.Millisecond
	settings.Store(&strict)
	s := n.session()
	n.expect(t, s, "multi", "OK", "set k 1", "QUEUED",
		`eval 'for i = 1, 110000 do redis.call("get", "k") end' 0`, "QUEUED")
	if got := fmt.Sprint(n.reply(t, s, batchOf("exec"))); !strings.HasPrefix(got, "ERR "+eval.ErrKeptWaiting) {
		t.Errorf("EXEC replies %v", got)
	}
	settings.Store(n.settings) // on a busy machine any script can take a millisecond
	n.expect(t, s, "exists k", "0", "multi", "OK", "eval 'return redis.call(\"incr\", KEYS[1])' 1 k",
		"QUEUED", "incr k", "QUEUED", "exec", "[1 2]")
}

// A script can be killed through any node, which queries the others until one has a script running.
func TestScriptsOfOtherNodesAreKilled(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.cluster.status = cluster.Status{
		Self: 1, Nodes: []cluster.NodeStatus{{ID: "a"}, {ID: "self"}, {ID: "b"}, {ID: "c"}},
	}
	s.User = "default"
	var asked []string
	runs := "b"
	n.cluster.forwarded = func(node, user, commands string) (string, error) {
		asked = append(asked, node+" "+user+" "+strings.ReplaceAll(commands, "\r\n", " "))
		switch node {
		case runs:
			return "+OK\r\n+OK\r\n", nil
		case "a":
			return "", errors.New("away")
		}
		return "+OK\r\n-" + eval.ErrNotBusy + "\r\n", nil
	}
	n.expect(t, s, "script kill", "OK")
	const request = " default *2 $14 kindred.behalf $5 \x02\x00\x00\x00\x00 *2 $6 script $4 kill "
	want := []string{"a" + request, "b" + request}
	if !reflect.DeepEqual(asked, want) {
		t.Errorf("asked %q, want %q", asked, want)
	}
	runs = ""
	n.expect(t, s, "function kill", eval.ErrNotBusy+" 1 other nodes could not be asked.")
	s.RemoteAddr, asked = command.PeerAddress, nil
	n.expect(t, s, "script kill", eval.ErrNotBusy)
	if asked != nil {
		t.Errorf("a node serving a forwarded request asked %q", asked)
	}
}

func TestInfoReportsScripts(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	field := func(name string) string {
		reply := fmt.Sprint(n.replies(t, s, [][][]byte{{[]byte("info"), []byte("memory")}})[0])
		_, rest, _ := strings.Cut(reply, "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return value
	}
	empty := field("used_memory_scripts")
	n.expect(t, s, "eval 'return 1' 0", "1", "script load 'return 2'", "7f923f79fe76194c868d7e1d0820de36700eb649")
	n.replies(t, s, [][][]byte{
		{[]byte("function"), []byte("load"),
			[]byte("#!lua name=l\nredis.register_function('f', function() return 1 end)\n" +
				"redis.register_function('g', function() return 1 end)")},
	})
	for name, want := range map[string]string{
		"number_of_cached_scripts": "2", "number_of_functions": "2", "number_of_libraries": "1",
	} {
		if got := field(name); got != want {
			t.Errorf("%s is %q, want %s", name, got, want)
		}
	}
	if got := field("used_memory_scripts"); empty != "0" || len(got) < 3 {
		t.Errorf("the scripts take %q, and none %q", got, empty)
	}
	n.expect(t, s, "script flush", "OK")
	if field("number_of_cached_scripts") != "0" {
		t.Error("scripts are left")
	}
}

// A transaction with a long-running script blocks no other client. It takes effect atomically at the end, unless it is
// killed or a watched key has changed.
func TestTransactionWithALongScript(t *testing.T) {
	const script = `eval 'while not redis.call("get", "go") do end return redis.call("incr", "n")' 0`
	for _, c := range []struct{ meanwhile, reply, n string }{
		{"set go 1", "[1 2 3]", "3"},
		{"mset go 1 n 10", "[11 12 13]", "13"},
		{"mset go 1 watched 1", "{}", "{}"},
		{"script kill", "ERR " + eval.ErrScriptKilled, "{}"},
	} {
		n := newKeyspace(t)
		s, other := n.session(), n.session()
		n.run(s, "watch watched", "multi", "incr n", script, "incr n")
		replied := make(chan string)
		go func() { replied <- fmt.Sprint(n.reply(t, s, batchOf("exec"))) }()
		for background := false; !background; { // the write waits while the script holds its locks
			n.run(other, "del n")
			running := n.RunningScripts() > 0
			n.run(other, "del n")
			background = running && n.RunningScripts() > 0
		}
		n.run(other, c.meanwhile)
		if got := <-replied; !strings.HasPrefix(got, c.reply) {
			t.Errorf("after %s EXEC replies %s, want %s", c.meanwhile, got, c.reply)
		}
		n.expect(t, other, "get n", c.n)
	}
}

// The replies are those of Redis 8.8 without replicas.
func TestWaitInAScriptReturnsAtOnce(t *testing.T) {
	for _, standalone := range []bool{false, true} {
		n := newKeyspace(t)
		n.cluster.store.SetStandalone(standalone)
		n.cluster.synced = make(chan struct{}) // a sync would never end
		n.expect(t, n.session(),
			`eval 'redis.call("incr", KEYS[1]) return redis.call("wait", 1, 0)' 1 n`, "0", "get n", "1",
			`eval 'redis.call("incr", KEYS[1]) return redis.call("waitaof", 0, 1, 0)' 1 n`, "[0 0]", "get n", "2",
			`eval_ro 'return redis.call("wait", 0, 0)' 0`, "0",
			`eval 'return redis.pcall("wait", 1, -1)' 0`, "ERR timeout is negative",
			`eval 'return redis.pcall("waitaof", 0, -1, 0)' 0`, command.ErrPositive,
			`eval 'return redis.pcall("save")' 0`, "ERR This Redis command is not allowed from script",
			`eval 'return redis.pcall("migrate", "", 0, "n", 0, 0)' 0`,
			"ERR This Redis command is not allowed from script",
		)
	}
}

func TestScriptsGetASetInAFixedOrderFromSort(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(), "sadd s b aa a", "3", `eval 'return redis.call("sort", "s", "by", "_")' 0`, "[a aa b]")
}
