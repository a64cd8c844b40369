package redis

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/frontend"
)

func (c *fakeCluster) AskNode(string, []byte) ([]byte, error) { return nil, errors.New("no such node") }

func (c *fakeCluster) AskNodes(q cluster.Question) iter.Seq[cluster.Answer] {
	var answers []cluster.Answer
	for i, node := range c.status.Nodes {
		if i == c.status.Self || !node.Alive {
			continue
		}
		if reply, err := c.Forward(node.ID, q.User, q.Commands, 0); err == nil {
			answers = append(answers, cluster.Answer{Node: node.ID, Reply: reply})
		}
	}
	return slices.Values(answers)
}

func (c *fakeCluster) Presence(string) cluster.Presence { return cluster.Presence{} }

// dialers connect to a real server and to a handler.
func dialers(t *testing.T, server testkit.Server) (theirs, ours func() *client) {
	dialer := func(network, address string) func() *client {
		return func() *client {
			conn, err := net.Dial(network, address)
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			return newClient(t, conn)
		}
	}
	socket := server.Start(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	clients := serve(t, newNode(t))
	go func() { _ = clients.Serve(listener, frontend.Single) }() // until the server stops
	return dialer("unix", socket), dialer("tcp", listener.Addr().String())
}

// heldByPause reports whether CLIENT PAUSE WRITE holds the last of some commands. The others run before the pause.
func heldByPause(t *testing.T, admin, c *client, lines []string) (held bool) {
	id := c.do("client id")
	for _, line := range lines[:len(lines)-1] {
		c.do(line)
	}
	admin.do("client pause 60000 write")
	c.send(lines[len(lines)-1])
	answered := make(chan error, 1)
	go func() {
		_, err := readReply(c.reader)
		answered <- err
	}()
	blocked := regexp.MustCompile(` flags=\w*b`)
	for !held && len(answered) == 0 {
		held = blocked.MatchString(admin.do(fmt.Sprint("client list id ", id)).(string))
	}
	admin.do("client unpause")
	if err := <-answered; err != nil {
		t.Fatalf("%q: %v", lines, err)
	}
	return held
}

func TestPauseHoldsWhatRedisHolds(t *testing.T) {
	const (
		reads   = `"#!lua flags=no-writes\nreturn 1"`
		library = `function load replace "#!lua name=l\nredis.register_function('w', function() return 1 end) ` +
			`redis.register_function{function_name='r', callback=function() return 1 end, flags={'no-writes'}}"`
	)
	for _, server := range testkit.All {
		t.Run(server.String(), func(t *testing.T) {
			theirs, ours := dialers(t, server)
			theirAdmin, ourAdmin := theirs(), ours()
			sha := func(text string) any {
				ourAdmin.do("script load " + text)
				return theirAdmin.do("script load " + text)
			}
			held := 0
			for _, lines := range []string{
				"set a 1", "get a", "del a", "getex a", "touch a", "ping", "info", "dbsize", "flushdb", "swapdb 0 1",
				"sort a", "sort_ro a", "blpop l 0.01", "xread streams s 0", "pfcount h", "watch a", "nope", "set a",
				"publish c m", "spublish c m", "subscribe c", "multi", "multi;get a", "multi;set a 1",
				"multi;get a;exec", "multi;set a 1;exec", "multi;publish c m;exec", "multi;set a 1;discard",
				"eval 'return 1' 0", "eval_ro 'return 1' 0", "eval " + reads + " 0", `eval "#!lua\nreturn 1" 0`,
				"multi;eval 'return 1' 0;exec", "multi;eval " + reads + " 0;exec", "script load 'return 2'",
				fmt.Sprint("evalsha ", sha("'return 1'"), " 0"), fmt.Sprint("evalsha ", sha(reads), " 0"),
				library, "fcall w 0", "fcall r 0", "fcall_ro r 0", "fcall nope 0", "function list", "function flush",
			} {
				steps := strings.Split(lines, ";")
				want := heldByPause(t, theirAdmin, theirs(), steps)
				if got := heldByPause(t, ourAdmin, ours(), steps); got != want {
					t.Errorf("%s: held is %t, want %t", lines, got, want)
				}
				if want {
					held++
				}
			}
			if held == 0 {
				t.Error("nothing was held")
			}
		})
	}
}

func TestPauseHoldsAWriteAfterQuorum(t *testing.T) {
	dial := serveClients(t, newNode(t))
	admin := dial()
	for line, want := range map[string]bool{"quorum w 1 -- set a 1": true, "quorum r 1 -- get a": false} {
		if got := heldByPause(t, admin, dial(), []string{line}); got != want {
			t.Errorf("%s: held is %t", line, got)
		}
	}
}

// A paused client gets the replies to its earlier commands, and its messages.
func TestPausedClientIsNotCutOff(t *testing.T) {
	dial := serveClients(t, newNode(t))
	admin, c := dial(), dial()
	_ = c.conn.SetDeadline(time.Now().Add(time.Minute))
	admin.do("client pause 600000 write")
	c.send("echo before", "set a 1", "get a")
	if got := c.receive(); got != "before" {
		t.Errorf("during the pause: %v", got)
	}
	admin.do("client unpause")
	if got := fmt.Sprint(c.receive(), " ", c.receive()); got != "OK 1" {
		t.Errorf("after the pause: %v", got)
	}
}

func TestClientFiltersAgreeWithValkey(t *testing.T) {
	theirs, ours := dialers(t, testkit.Valkey)
	setups := map[string][]string{
		"plain": nil, "library": {"client setinfo lib-name l", "client setinfo lib-ver 2"}, "other": {"select 3"},
		"capable": {"client capa nope redirect"}, "subscriber": {"subscribe c"}, "queuing": {"multi"},
		"caching": {"client tracking on bcast"}, "admin": nil,
	}
	names := regexp.MustCompile(` name=(\w+)`)
	// asker connects the clients, and returns a function that runs a command with their names in place of their ids.
	asker := func(dial func() *client) func(line string) string {
		var ids []string
		var admin *client
		for _, name := range slices.Sorted(maps.Keys(setups)) {
			c := dial()
			c.do("client setname " + name)
			ids = append(ids, "#"+name, fmt.Sprint(c.do("client id")))
			for _, line := range setups[name] {
				c.do(line)
			}
			if name == "admin" {
				admin = c
			}
		}
		return func(line string) string {
			reply := admin.do(strings.NewReplacer(ids...).Replace(line))
			if list, ok := reply.(string); ok {
				return fmt.Sprint(slices.Sorted(slices.Values(names.FindAllString(list, -1))))
			}
			return fmt.Sprint(reply)
		}
	}
	askTheirs, askOurs := asker(theirs), asker(ours)
	lines := []string{"client capa", "client list idle 0", "client list idle x", "client list not-idle 1"}
	for _, filter := range []string{
		"id #plain", "id #other #plain", "id #other #plain db 3", "type normal", "type pubsub", "type primary",
		"type x", "user default", "user x", "name plain", `name ""`, "lib-name l", "lib-ver 2", "lib-ver 3", "db 3",
		"db 0", "db 16", "db x", "capa r", "capa x", "flags P", "flags tB", "flags tx", "flags Q", "addr x", "laddr x",
		"ip 10.0.0.1", "name", "nope x",
	} {
		lines = append(lines, "client list "+filter, "client list not-"+filter, "client list skipme yes not-"+filter)
	}
	lines = append(lines, "client list maxage 1000", "client list idle 1000", "client list not-id x",
		"client list not-id 0", "client kill id #plain #other db 3", "client kill capa r", "client kill name admin",
		"client kill lib-name l not-lib-ver 2", "client kill flags t not-user x", "client kill id #plain x y")
	for _, line := range lines {
		if got, want := askOurs(line), askTheirs(line); got != want {
			t.Errorf("%s\nours:   %s\ntheirs: %s", line, got, want)
		}
	}
}

// No input from another node causes harm.
func FuzzServeNode(f *testing.F) {
	f.Add([]byte("*2\r\n$6\r\nclient\r\n$4\r\nlist\r\n*3\r\n$10\r\ninvalidate\r\n$1\r\n1\r\n$1\r\nk\r\n"))
	f.Add([]byte("*4\r\n$6\r\nclient\r\n$4\r\nkill\r\n$6\r\nnot-db\r\n$1\r\n1\r\n"))
	f.Add([]byte("*1\r\n$9223372036854775807\r\n"))
	f.Add([]byte("*1\r\n$8\r\nflushall\r\n"))
	n := newNode(f)
	f.Fuzz(func(t *testing.T, request []byte) {
		_, _ = n.ServeNode(request)
		if len(n.cluster.flushed) > 0 {
			t.Fatalf("%q is not about clients, and was run", request)
		}
	})
}
