package main

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

type compareJSON struct {
	Keys        int
	Complete    bool
	Differences []struct {
		DB                        int
		Key, What, Redis, Kindred string
	}
}

// comparedServer starts a Redis or Valkey on a TCP port.
func comparedServer(t *testing.T, s testkit.Server, args ...string) *node {
	t.Helper()
	n := &node{t: t, port: freePort(t), log: &output{}, done: make(chan struct{})}
	args = append([]string{"--port", strconv.Itoa(n.port), "--dir", t.TempDir(), "--save", ""}, args...)
	n.cmd = exec.Command(s.Path(t), args...)
	n.cmd.Stdout, n.cmd.Stderr = n.log, n.log
	n.start()
	await(t, "the server takes clients", func() bool { return n.logged("Ready to accept connections") || n.ended() })
	return n
}

// numbered repeats a format for the numbers from 1 to n.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i+1)
	}
	return b.String()
}

// comparedKey is a key that both sides get, a change that only the cluster gets, and the difference that it makes.
// Commands are separated by semicolons, and K stands for the key.
type comparedKey struct{ both, change, what string }

func comparedKeys() []comparedKey {
	stream := numbered("XADD K %d-1 f v;", 40) + "XGROUP CREATE K g 0; XREADGROUP GROUP g c COUNT 30 STREAMS K >"
	list, set := "RPUSH K"+numbered(" %d", 3000), "SADD K"+numbered(" m%d", 3000)
	zset, hash := "ZADD K -inf low 0.1 tenth"+numbered(" %[1]d m%[1]d", 3000), "HSET K"+numbered(" f%[1]d %[1]d", 3000)
	return []comparedKey{
		{"SET K v", "DEL K", "key"},
		{"", "SET K v", "key"},
		{"SET K v", "DEL K; SADD K v", "type"},
		{"SET K v", "SET K w", "value"},
		{"SETRANGE K 300000 x", "SETRANGE K 299999 y", "value from byte 262144"},
		{"SETRANGE K 131071 x", "APPEND K y", "value from byte 131072"},
		{"PFADD K" + numbered(" %d", 900) + "; PFCOUNT K", "PFADD K" + numbered(" x%d", 20), "value"},
		{"SET K v PXAT 99999999999999", "PERSIST K", "deadline"},
		{"SET K v PXAT 99999999999999", "PEXPIREAT K 99999999990000", "deadline"},
		{"SET K v", "EXPIRE K 1000", "deadline"},
		{list, "LSET K 2999 x", "element 2999"},
		{list, "RPUSH K x", "length"},
		{set, "SREM K m2500; SADD K x", `member "m2500"`},
		{set, "SADD K x", "length"},
		{zset, "ZADD K 0.10000000000000002 tenth", `score of "tenth"`},
		{zset, "ZADD K 1 x", "length"},
		{hash, "HSET K f2500 x", `field "f2500"`},
		{hash, "HSET K x x", "length"},
		{"HSET K f v", "HEXPIRE K 1000 FIELDS 1 f", `deadline of field "f"`},
		{stream, "XDEL K 39-1", "entry"},
		{stream, "XADD K 41-1 f v", "entry"},
		{stream, "XSETID K 50-1", "last-generated-id"},
		{stream, "XGROUP CREATE K h 0", `group "h"`},
		{stream, "XGROUP SETID K g 35-1", `group "g"`},
		{stream, "XGROUP CREATECONSUMER K g d", `group "g", consumer "d"`},
		{stream, "XACK K g 29-1", `group "g", pending entry`},
		{stream, "XCLAIM K g d 0 29-1 JUSTID", `group "g", pending entry`},
		{stream, "XCLAIM K g c 0 29-1 RETRYCOUNT 5", `group "g", pending entry`},
	}
}

func (c *client) onKey(key, commands string) {
	c.t.Helper()
	c.all(strings.NewReplacer(" K", " "+key, ";", "\n").Replace(commands))
}

func TestCompareFindsEachDifference(t *testing.T) {
	t.Parallel()
	const library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
	for _, server := range testkit.All {
		t.Run(server.String(), func(t *testing.T) {
			t.Parallel()
			source, n := comparedServer(t, server), serve(t, t.TempDir())
			url, c := "redis://"+source.address(0), n.client()
			for _, side := range []*client{source.client(), c} {
				side.all(everyType + "MSET" + numbered(" plain%d v", 1000) + "\nSELECT 9")
				side.want("lib", "FUNCTION", "LOAD", library)
				for i, key := range comparedKeys() {
					side.onKey(fmt.Sprint("k", i), key.both)
				}
			}
			wantText(t, n.cli(0, "compare", url).out, "1 function library compared: 0 differences")

			want := map[string]string{"0 lib": "function library", `12 "\xff"`: "key"}
			c.want("lib", "FUNCTION", "LOAD", "REPLACE", library+" ")
			for i, key := range comparedKeys() {
				c.onKey(fmt.Sprint("k", i), key.change)
				want[fmt.Sprint("9 k", i)] = key.what
			}
			c.all("SELECT 12\nSET \xff v")
			found := cliJSON[compareJSON](n, 2, "compare", url, "--settle", "1ms")
			for _, d := range found.Differences {
				key := fmt.Sprint(d.DB, " ", d.Key)
				if d.What != want[key] || d.Redis == d.Kindred {
					t.Errorf("%+v, want %q", d, want[key])
				}
				delete(want, key)
			}
			if len(want) > 0 || !found.Complete {
				t.Errorf("complete: %v; not found: %v", found.Complete, want)
			}
			found = cliJSON[compareJSON](n, 2, "compare", url, "--settle", "1ms", "--limit", "3")
			if len(found.Differences) != 3 || found.Complete {
				t.Errorf("with a limit: %+v", found)
			}
		})
	}
}

func TestCompareNamesWhatKindredCannotHold(t *testing.T) {
	t.Parallel()
	source, n := comparedServer(t, testkit.Redis8, "--databases", "20"), serve(t, t.TempDir())
	source.client().all("ARSET sparse 5 v\nHSET h f v\nHEXPIRE h 1000 FIELDS 1 f\nSELECT 19\nSET k v")
	n.client().all("HSET h f v")
	out := n.cli(2, "compare", "redis://"+source.address(0), "--settle", "1ms").out
	wantText(t, strings.Join(strings.Fields(out), " "),
		"0 sparse unsupported type array missing", `0 h deadline of field "f"`, "19 * database 1 key missing")
}

func TestCompareWhileClientsWrite(t *testing.T) {
	t.Parallel()
	source := comparedServer(t, testkit.Redis7, "--repl-diskless-sync-delay", "0")
	n, writer := serve(t, t.TempDir()), source.client()
	url := "redis://" + source.address(0)
	writer.all(everyType)
	n.cli(0, "follow", url, "--wait")
	compared := make(chan struct{})
	var comparing sync.WaitGroup
	comparing.Go(func() {
		defer close(compared)
		for range 3 {
			n.cli(0, "compare", url, "--settle", "10s")
		}
	})
	defer comparing.Wait()
	for i := 0; ; i++ {
		select {
		case <-compared:
			return
		default:
			writer.all(fmt.Sprintf("INCR hot\nSET new%d v\nDEL new%d\nRPUSH queue %[1]d\nLTRIM queue -5 -1", i, i-50))
		}
	}
}

func TestCompareWithRedisCluster(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	clustered := []string{"--cluster-enabled", "yes", "--requirepass", "secret"}
	first := comparedServer(t, testkit.Redis7, clustered...)
	second := comparedServer(t, testkit.Redis7, clustered...)
	a, b := first.client(), second.client()
	a.all("AUTH secret\nCLUSTER ADDSLOTSRANGE 0 8191")
	b.all(fmt.Sprint("AUTH secret\nCLUSTER ADDSLOTSRANGE 8192 16383\nCLUSTER MEET 127.0.0.1 ", first.port))
	for _, c := range []*client{a, b} {
		await(t, "the cluster is up", func() bool { return strings.Contains(c.do("CLUSTER", "INFO"), "state:ok") })
	}
	a.all("SET b 1") // slot 3300
	b.all("SET a 2") // slot 15495
	n.client().all("MSET b 1 a 2")
	url := "redis://:secret@" + first.address(0)
	wantText(t, n.cli(0, "compare", url).out, "2 keys and")
	n.client().all("MSET a 3 d 4\nSELECT 1\nSET k v")
	wantText(t, n.cli(2, "compare", url, "--settle", "1ms").out, "3 differences")
}

func TestCompareLogsIn(t *testing.T) {
	t.Parallel()
	cert, key := testkit.PEM(t, "127.0.0.1")
	certFile, keyFile, tlsPort := writeFile(t, string(cert)), writeFile(t, string(key)), strconv.Itoa(freePort(t))
	source := comparedServer(t, testkit.Redis7, "--requirepass", "same", "--tls-port", tlsPort,
		"--tls-cert-file", certFile, "--tls-key-file", keyFile, "--tls-auth-clients", "no",
		"--user", "reader", "on", ">other", "~*", "+@read", "+info", "+select", "+function|list")
	n := serve(t, t.TempDir(), "--requirepass", "same")
	plain, sealed := source.address(0), "127.0.0.1:"+tlsPort
	for _, test := range []struct {
		code            int
		says, env, args string
	}{
		{1, "asks for a password", "", "redis://" + plain}, // Kindred's password is not sent to the Redis
		{1, "KINDRED_FOLLOW_AUTH", "", "redis://" + plain},
		{1, "WRONGPASS", "", "redis://:hidden@" + plain},
		{1, "without a database", "", "redis://:hidden@" + plain + "/1"},
		{0, "", "same", "redis://" + plain},
		{0, "", "", "redis://reader@" + plain + " --password-file " + writeFile(t, "other\n")},
		{1, "certificate", "same", "rediss://" + sealed},
		{0, "", "same", "rediss://" + sealed + " --redis-cacert " + certFile},
		{0, "", "same", "rediss://" + sealed + " --redis-insecure"},
	} {
		args := append([]string{"compare", "-s", n.address(0)}, strings.Fields(test.args)...)
		r := run(t, []string{"KINDRED_AUTH=same", "KINDRED_FOLLOW_AUTH=" + test.env}, args...)
		if r.code != test.code || !strings.Contains(r.err, test.says) || strings.Contains(r.err, "hidden") {
			t.Errorf("%s: %+v", test.args, r)
		}
	}
}

// The masters of a Redis Cluster announce IP addresses, which their certificates do not name.
func TestCompareWithRedisClusterOverTLS(t *testing.T) {
	t.Parallel()
	cert, key := testkit.PEM(t, "localhost")
	ca, port := writeFile(t, string(cert)), strconv.Itoa(freePort(t))
	master := masterOfSlots(t, t.TempDir(), "0 16383", "--tls-port", port, "--tls-cert-file", ca,
		"--tls-key-file", writeFile(t, string(key)), "--tls-ca-cert-file", ca, "--tls-auth-clients", "no",
		"--tls-cluster", "yes", "--cluster-announce-ip", "127.0.0.1")
	c, n := master.client(), serve(t, t.TempDir())
	await(t, "the cluster is up", func() bool { return c.do("SET", "a", "1") == "OK" })
	n.client().all("SET a 1")
	n.cli(0, "compare", "rediss://localhost:"+port, "--redis-cacert", ca)
	wantText(t, n.cli(1, "compare", "rediss://127.0.0.1:"+port, "--redis-cacert", ca).err, "x509")
}
