package redis

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

func TestAuthentication(t *testing.T) {
	for _, c := range []struct {
		password string
		lines    []string
		want     string // the first word of each reply
	}{
		{"", []string{"t.get a", "auth x", "auth default x"}, "$-1 -ERR +OK"},
		{"pw", []string{"t.get a", "t.get", "nope", "ping", "command", "client id"},
			"-NOAUTH -ERR -ERR -NOAUTH -NOAUTH -NOAUTH"},
		{"pw", []string{"auth nope", "t.get a", "auth pw", "t.get a"}, "-WRONGPASS -NOAUTH +OK $-1"},
		{"pw", []string{"auth other pw", "auth default pw", "t.get a", "auth default no", "t.get a"},
			"-WRONGPASS +OK $-1 -WRONGPASS $-1"},
		{"pw", []string{
			"hello 3", "hello 2 auth default no", "t.get a", "hello 2 auth default pw setname me", "client getname",
		},
			"-NOAUTH -WRONGPASS -NOAUTH *14 $2"},
		{"pw", []string{"auth pw", "select 1", "reset", "t.get a", "auth pw", "t.get a", "quit"},
			"+OK +OK +RESET -NOAUTH +OK $-1 +OK"},
		{"pw", []string{"auth pw", "quorum r 1 -- auth default no", "t.get a"}, "+OK -WRONGPASS $-1"},
		{"pw", []string{"quorum r 1 -- t.get a", "quorum"}, "-NOAUTH -NOAUTH"},
	} {
		n := newNode(t)
		n.settings.RequirePass = c.password
		s := n.session()
		var got []string
		for _, line := range c.lines {
			reply := n.run(s, line)
			got = append(got, strings.Fields(reply)[0])
		}
		if g := strings.Join(got, " "); g != c.want {
			t.Errorf("%q: got %s, want %s", c.lines, g, c.want)
		}
	}
}

// infoOf is INFO as a map of its fields, with its sections in order.
func infoOf(t *testing.T, n *node, s *frontend.Session, line string) (fields map[string]string, sections []string) {
	t.Helper()
	fields = map[string]string{}
	for row := range strings.SplitSeq(n.reply(t, s, batchOf(line)).(string), "\r\n") {
		if title, ok := strings.CutPrefix(row, "# "); ok {
			sections = append(sections, title)
		} else if name, value, ok := strings.Cut(row, ":"); ok {
			fields[name] = value
		}
	}
	return fields, sections
}

func TestInfo(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.run(s, "t.set a 1", "t.get a", "t.get b", "t.fail a", "nope", "t.get")
	fields, sections := infoOf(t, n, s, "info everything")
	if want := []string{"Server", "Clients", "Memory", "Persistence", "Stats", "Replication", "CPU",
		"Modules", "Commandstats",
		"Errorstats", "Latencystats", "Cluster", "Keyspace", "Kindred"}; !slices.Equal(sections, want) {
		t.Errorf("sections %v", sections)
	}
	for name, want := range map[string]string{
		"redis_version": "7.4.0", "redis_mode": "standalone", "tcp_port": "6379",
		"connected_clients": "3", "role": "master",
		"keyspace_hits": "1", "keyspace_misses": "1", "total_error_replies": "3", "errorstat_ERR": "count=2",
		"errorstat_WRONGTYPE": "count=1", "db0": "keys=1,expires=0,avg_ttl=0,subexpiry=0",
		"members_known": "3", "members_alive": "2",
		"total_commands_processed": "4", "kindred_version": "test", "cluster_enabled": "0",
		"maxmemory_policy": "noeviction",
	} {
		if fields[name] != want {
			t.Errorf("%s is %q, want %q", name, fields[name], want)
		}
	}
	for _, name := range []string{"t.get", "t.fail"} {
		if c := fields["cmdstat_"+name]; !strings.HasPrefix(c, "calls=") || !strings.Contains(c, "rejected_calls=") {
			t.Errorf("%s: %q", name, c)
		}
	}
	got := fields["latency_percentiles_usec_t.get"]
	if !strings.HasPrefix(got, "p50=") || !strings.Contains(got, ",p99.9=") {
		t.Errorf("latency of t.get: %q", got)
	}
	if _, sections := infoOf(t, n, s,
		"info server nope KEYSPACE"); !slices.Equal(sections, []string{"Server", "Keyspace"}) {
		t.Errorf("some sections: %v", sections)
	}
	n.run(s, "config resetstat")
	if fields, _ := infoOf(t, n, s, "info all"); fields["keyspace_hits"] != "0" || fields["cmdstat_t.get"] != "" ||
		fields["errorstat_ERR"] != "" {
		t.Errorf("after a reset: %v", fields)
	}
}

// LATENCY HISTOGRAM counts calls in power-of-two latency buckets, as Redis 7 does.
func TestLatencyHistogram(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.run(s, "hello 3", "latency histogram nope")
	of := func(name string, micros ...int64) {
		spec, _ := n.Table().Lookup(name)
		for _, d := range micros {
			n.Stats.Commands[spec.ID].Record(time.Duration(d)*time.Microsecond, 2)
		}
	}
	of("t.get", 0, 1, 3, 100, 33, 120_000, 2_000_000)
	of("client|id", 5)
	steps := replyMap{
		"1": int64(4), "4": int64(6), "33": int64(8), "132": int64(10), "135266": int64(12), "2164260": int64(14),
	}
	get := replyMap{"calls": int64(14), "histogram_usec": steps}
	id := replyMap{"calls": int64(2), "histogram_usec": replyMap{"8": int64(2)}}
	for line, want := range map[string]replyMap{
		"latency histogram nope t.set":   {},
		"latency histogram T.GET client": {"t.get": get, "client|id": id},
		"latency histogram client|id":    {"client|id": id},
	} {
		if got := n.reply(t, s, batchOf(line)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", line, got, want)
		}
	}
	if got := n.reply(t, s, batchOf("latency histogram")).(replyMap); !reflect.DeepEqual(got["t.get"], get) {
		t.Errorf("of all commands: %v", got)
	}
}

// The INFO fields that monitoring agents read exist and are numbers.
func TestInfoForAgents(t *testing.T) {
	n := newKeyspace(t)
	n.Store = func() command.StoreFacts { return command.StoreFacts{} }
	s := n.session()
	n.run(s, "set a 1 ex 100", "set b 1", "hset h f v", "expire h 100", "hexpire h 50 fields 1 f")
	n.run(s, "select 1", "set c 1 ex 5", "persist c")
	fields, _ := infoOf(t, n, s, "info")
	for _, name := range []string{"lru_clock", "expired_stale_perc", "expired_time_cap_reached_count",
		"expire_cycle_cpu_milliseconds",
		"aof_buffer_length", "aof_pending_rewrite", "aof_pending_bio_fsync", "aof_delayed_fsync"} {
		if _, err := strconv.ParseFloat(fields[name], 64); err != nil {
			t.Errorf("%s is %q", name, fields[name])
		}
	}
	const want = "keys=3,expires=2,avg_ttl=0,subexpiry=1 keys=1,expires=0,avg_ttl=0,subexpiry=0"
	if got := fields["db0"] + " " + fields["db1"]; got != want {
		t.Errorf("keyspace: %s", got)
	}
}

// Rates cover the time since the last INFO.
func TestInfoRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		s := n.session()
		rates := func() (out []string) {
			fields, _ := infoOf(t, n, s, "info stats")
			return append(out, fields["instantaneous_ops_per_sec"], fields["instantaneous_input_kbps"],
				fields["instantaneous_output_kbps"])
		}
		n.clients.input, n.clients.output = 4096, 1024
		n.run(s, "t.set a 1", "t.get a", "t.get a", "t.get a")
		time.Sleep(2 * time.Second) // fake time
		if got := rates(); !slices.Equal(got, []string{"2", "2.00", "0.50"}) {
			t.Errorf("after two seconds: %v", got)
		}
		time.Sleep(time.Second)                                                // fake time
		if got := rates(); !slices.Equal(got, []string{"1", "0.00", "0.00"}) { // the INFO before
			t.Errorf("a second later: %v", got)
		}
	})
}

// This covers wrong passwords, not permission errors.
func TestInfoCountsWrongPasswords(t *testing.T) {
	n := newNode(t)
	n.settings.RequirePass = "pw"
	s := n.session()
	n.run(s, "auth wrong", "auth pw", "nope")
	fields, _ := infoOf(t, n, s, "info stats")
	if fields["acl_access_denied_auth"] != "1" || fields["acl_access_denied_cmd"] != "0" {
		t.Errorf("denied %s and %s", fields["acl_access_denied_auth"], fields["acl_access_denied_cmd"])
	}
}

// Typed clients, such as GLIDE, expect all fields that Redis has had since version 6.
func TestMemoryStatsFields(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "hello 3", "set a 1", "select 2", "set b 2")
	stats := n.reply(t, s, batchOf("memory stats")).(replyMap)
	for name := range strings.FieldsSeq(`peak.allocated total.allocated startup.allocated replication.backlog
		clients.slaves clients.normal aof.buffer lua.caches overhead.total keys.count keys.bytes-per-key dataset.bytes
		dataset.percentage peak.percentage allocator.allocated allocator.active allocator.resident
		allocator-fragmentation.ratio allocator-fragmentation.bytes allocator-rss.ratio allocator-rss.bytes
		rss-overhead.ratio rss-overhead.bytes fragmentation fragmentation.bytes`) {
		if stats[name] == nil {
			t.Errorf("%s is missing", name)
		}
	}
	if stats["keys.count"] != int64(2) {
		t.Errorf("keys.count is %v", stats["keys.count"])
	}
}

func TestClusterMaps(t *testing.T) {
	n := newNode(t)
	s := n.session()
	s.Persona = frontend.Cluster
	n.run(s, "hello 3")
	a, b := strings.Repeat("a", 40), strings.Repeat("b", 40)
	entry := func(first, last int64, host, id string) any {
		return []any{first, last, []any{host, int64(7379), id, replyMap{}}}
	}
	want := []any{entry(0, 99, "127.0.0.1", a), entry(100, 100, "127.0.0.2", b), entry(101, 16383, "127.0.0.1", a)}
	if got := n.reply(t, s, batchOf("cluster slots")); !reflect.DeepEqual(got, want) {
		t.Errorf("slots %v", got)
	}
	shards := n.reply(t, s, batchOf("cluster shards")).([]any)
	first, last := shards[0].(replyMap), shards[2].(replyMap)
	if !reflect.DeepEqual(first["slots"], []any{int64(0), int64(99), int64(101), int64(16383)}) ||
		first["nodes"].([]any)[0].(replyMap)["health"] != "online" ||
		last["nodes"].([]any)[0].(replyMap)["health"] != "fail" {
		t.Errorf("shards %v", shards)
	}
	lines := strings.Split(n.reply(t, s, batchOf("cluster nodes")).(string), "\n")
	if len(lines) != 4 || lines[0] != a+" 127.0.0.1:7379@17379 myself,master - 0 0 1 connected 0-99 101-16383" ||
		lines[1] != b+" 127.0.0.2:7379@17379 master - 0 0 2 connected 100" ||
		!strings.HasSuffix(lines[2], " master,fail - 0 0 3 disconnected") {
		t.Errorf("nodes %q", lines)
	}
	if text := n.reply(t, s, batchOf("cluster info")).(string); !strings.HasPrefix(text,
		"cluster_state:ok\r\ncluster_slots_assigned:16384\r\n") {
		t.Errorf("info %q", text)
	}
	var links []string
	for _, link := range n.reply(t, s, batchOf("cluster links")).([]any) {
		links = append(links, link.(replyMap)["direction"].(string)+" "+link.(replyMap)["node"].(string))
	}
	if want := []string{"to " + b, "from " + b}; !slices.Equal(links, want) {
		t.Errorf("links %q", links)
	}
	n.cluster.status.Nodes[1].Slots = nil
	if text := n.reply(t, s, batchOf("cluster info")).(string); !strings.HasPrefix(text, "cluster_state:fail\r\n") {
		t.Errorf("info with an orphan %q", text)
	}
}

// INFO, SELECT and CONFIG GET agree on what the port is.
func TestConfigOfAClusterNode(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.expect(t, s, "config get cluster", "[cluster-enabled no databases 16]")
	s.Persona = frontend.Cluster
	n.expect(t, s, "config get cluster", "[cluster-enabled yes databases 1]")
}

func TestKeysOfASlot(t *testing.T) {
	n := newNode(t)
	s := n.session()
	s.Persona = frontend.Cluster
	n.run(s, "t.set {a}1 x", "t.set {a}2 x", "t.set b x")
	got := n.run(s, "cluster countkeysinslot 15495", "cluster getkeysinslot 15495 1", "cluster getkeysinslot 15495 10",
		"cluster countkeysinslot 16384", "cluster getkeysinslot -1 1")
	want := ":2\r\n*1\r\n$4\r\n{a}1\r\n*2\r\n$4\r\n{a}1\r\n$4\r\n{a}2\r\n-ERR Invalid slot\r\n-ERR Invalid slot or " +
		"number of keys\r\n"
	if got != want {
		t.Errorf("%q", got)
	}
}

func TestClientFilters(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.clients.sessions = []*frontend.Session{s}
	got := n.run(s, "client kill 1.2.3.4:5", "client kill addr 1.2.3.4:5 laddr 5.6.7.8:9 type normal user default",
		"client kill id 7 skipme no", "client kill type pubsub")
	n.clients.sessions = nil
	got += n.run(s, "client list id 3 4")
	if got != "+OK\r\n:1\r\n:1\r\n:1\r\n$0\r\n\r\n" {
		t.Errorf("%q", got)
	}
	want := []frontend.Filter{
		{Addr: "1.2.3.4:5"}, {
			Addr: "1.2.3.4:5", LocalAddr: "5.6.7.8:9", User: "default", Type: frontend.NormalClient, Skip: s,
		}, {IDs: []uint64{7}},
		{Type: frontend.SubscribedClient, Skip: s}, {IDs: []uint64{3, 4}},
	}
	if !reflect.DeepEqual(n.clients.filters, want) {
		t.Errorf("filters %+v", n.clients.filters)
	}
}

func TestRing(t *testing.T) {
	n := newNode(t)
	s := n.session()
	n.run(s, "hello 3")
	if got := n.reply(t, s, batchOf("ring lookup foo")).(replyMap); got["slot"] != int64(12182) ||
		got["coordinator"] != strings.Repeat("a", 40) {
		t.Errorf("lookup %v", got)
	}
	if got := n.reply(t, s, batchOf("ring slots")).([]any); len(got) != 3 {
		t.Errorf("slots %v", got)
	}
	if got := n.reply(t, s, batchOf("ring nodes")).([]any); len(got) != 3 ||
		got[0].(replyMap)["coordinates"] != int64(16383) {
		t.Errorf("nodes %v", got)
	}
	if got := n.reply(t, s,
		batchOf("ring tokens")).([]any); !slices.Equal(got, []any{"0000000000000001", "0000000000000abc"}) {
		t.Errorf("tokens %v", got)
	}
	if got := n.run(s, "ring tokens nope"); got != "-ERR no such node\r\n" {
		t.Errorf("tokens of nobody %q", got)
	}
}

func TestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.cluster.acked = 1
		s := n.session()
		for _, c := range []struct {
			line, want string
			takes      time.Duration
		}{
			{"wait 1 0", ":1\r\n", 0}, {"wait 0 0", ":1\r\n", 0}, {"wait 2 250", ":1\r\n", 250 * time.Millisecond},
			{"debug sleep 1.5", "+OK\r\n", 1500 * time.Millisecond},
			{"debug sleep x", "-ERR value is not a valid float\r\n", 0},
			{"debug sleep 1e300", "-ERR value is not a valid float\r\n", 0}, {"waitaof 0 0 0", "*2\r\n:0\r\n:0\r\n", 0},
			{"waitaof 2 0 0", "-ERR value is out of range, value must between 0 and 1\r\n", 0},
			{"waitaof 2 x 0", "-ERR value is out of range, value must between 0 and 1\r\n", 0},
			{"waitaof 0 -1 1", "-ERR value is out of range, must be positive\r\n", 0},
			{"waitaof 0 1 50", "*2\r\n:0\r\n:0\r\n", 50 * time.Millisecond},
		} {
			start := time.Now()
			if got := n.run(s, c.line); got != c.want || time.Since(start) != c.takes {
				t.Errorf("%s: %q after %s", c.line, got, time.Since(start))
			}
		}
	})
}

func TestFlush(t *testing.T) {
	n := newNode(t)
	n.run(n.session(), "select 3", "flushdb", "flushall async", "flushall nope")
	if !slices.Equal(n.cluster.flushed, []int{3, -1}) {
		t.Errorf("flushed %v", n.cluster.flushed)
	}
}

func TestDebugIsRestricted(t *testing.T) {
	n := newNode(t)
	s := n.session()
	for _, c := range []struct {
		setting, address string
		allowed          bool
	}{
		{"no", "127.0.0.1:1", false}, {"yes", "10.0.0.1:1", true}, {"local", "127.0.0.1:1", true},
		{"local", "[::1]:1", true},
		{"local", "10.0.0.1:1", false}, {"local", "", false},
	} {
		n.settings.EnableDebugCommand, s.RemoteAddr = c.setting, c.address
		if got := n.run(s, "debug sleep 0"); (got == "+OK\r\n") != c.allowed {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestMemoryUsage(t *testing.T) {
	n := newNode(t)
	got := n.run(n.session(), "t.set a 1", "memory usage a", "memory usage b", "memory usage a samples 5",
		"memory usage a samples",
		"memory usage a samples -1", "memory usage a samples x")
	parts := strings.SplitAfter(got, "\r\n")
	if !strings.HasPrefix(parts[1], ":") || parts[2] != "$-1\r\n" || parts[3] != parts[1] ||
		parts[4] != "-"+command.ErrSyntax+"\r\n" ||
		parts[5] != parts[4] || parts[6] != "-"+command.ErrNotInteger+"\r\n" {
		t.Errorf("%q", got)
	}
}

func TestStoreInMemoryWasSavedAtTheStart(t *testing.T) {
	n := newNode(t)
	started := strconv.FormatInt(n.Process.Started.Unix(), 10)
	if got := n.run(n.session(), "lastsave"); got != ":"+started+"\r\n" {
		t.Errorf("LASTSAVE: %q", got)
	}
	if got := n.run(n.session(), "info persistence"); !strings.Contains(got, "rdb_last_save_time:"+started+"\r\n") {
		t.Errorf("%s", got)
	}
}

// Tests of client libraries have a server answer with each type of the protocol, and with errors of their choice.
func TestDebugReplies(t *testing.T) {
	n := newNode(t)
	two, three := n.session(), n.session()
	n.run(three, "hello 3")
	for _, c := range []struct{ line, two, three string }{
		{"debug error 'LOADING later'", "-LOADING later\r\n", ""},
		{"debug error", "-ERR unknown subcommand or wrong number of arguments for 'error'. Try DEBUG HELP.\r\n", ""},
		{"debug protocol string", "$11\r\nHello World\r\n", ""},
		{"debug protocol integer", ":12345\r\n", ""},
		{"debug protocol double", "$5\r\n3.141\r\n", ",3.141\r\n"},
		{"debug protocol null", "$-1\r\n", "_\r\n"},
		{"debug protocol array", "*3\r\n:0\r\n:1\r\n:2\r\n", ""},
		{"debug protocol set", "*3\r\n:0\r\n:1\r\n:2\r\n", "~3\r\n:0\r\n:1\r\n:2\r\n"},
		{"debug protocol map", "*6\r\n:0\r\n:0\r\n:1\r\n:1\r\n:2\r\n:0\r\n",
			"%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f\r\n"},
		{
			"debug protocol attrib", "$39\r\nSome real reply following the attribute\r\n",
			"|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n$39\r\nSome real reply following the " +
				"attribute\r\n",
		},
		{
			"debug protocol push", "-ERR RESP2 is not supported by this command\r\n",
			">2\r\n$16\r\nserver-cpu-usage\r\n:42\r\n$40\r\nSome real reply following the push reply\r\n",
		},
		{"debug protocol verbatim", "$25\r\nThis is a verbatim\nstring\r\n",
			"=29\r\ntxt:This is a verbatim\nstring\r\n"},
		{"debug protocol true", ":1\r\n", "#t\r\n"},
		{"debug protocol false", ":0\r\n", "#f\r\n"},
		{"debug protocol bignum", "$37\r\n1234567999999999999999999999999999999\r\n",
			"(1234567999999999999999999999999999999\r\n"},
	} {
		if got := n.run(two, c.line); got != c.two {
			t.Errorf("%s: %q, want %q", c.line, got, c.two)
		}
		if got := n.run(three, c.line); got != cmp.Or(c.three, c.two) {
			t.Errorf("%s in RESP3: %q, want %q", c.line, got, cmp.Or(c.three, c.two))
		}
	}
}
