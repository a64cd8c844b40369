package redis

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/frontend"
)

// talkers are numbered clients that send commands one at a time.
type talkers struct {
	t       *testing.T
	dial    func() net.Conn
	clients map[string]*talker
	turns   int
}

type talker struct {
	net.Conn
	reader *bufio.Reader
}

// say makes a client send a line "name: command; command …", and returns the exact bytes that all clients have received
// by then. Each client pings, and its reply marks the end.
func (w *talkers) say(line string) string {
	w.t.Helper()
	name, command, _ := strings.Cut(line, ": ")
	if w.clients[name] == nil {
		conn := w.dial()
		w.t.Cleanup(func() { _ = conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute)) // a missing reply would block forever
		w.clients[name] = &talker{conn, bufio.NewReader(conn)}
	}
	for _, args := range batchOf(strings.Split(command, ";")...) {
		w.clients[name].send(w.t, args)
	}
	var heard strings.Builder
	// the others' messages are in flight once the first has its reply
	for _, name := range []string{name, "1", "2", "3"} {
		c := w.clients[name]
		if c == nil {
			continue
		}
		w.turns++
		mark := fmt.Sprintf("turn-%d", w.turns)
		c.send(w.t, batchOf("ping " + mark)[0])
		var got []byte
		for !bytes.HasSuffix(got, []byte(mark+"\r\n")) {
			part, err := c.reader.ReadBytes('\n')
			got = append(got, part...)
			if err != nil {
				fmt.Fprintf(&heard, "%s: %v ", name, err)
				delete(w.clients, name)
				break
			}
		}
		fmt.Fprintf(&heard, "%s: %q\n", name, got)
	}
	return heard.String()
}

func (c *talker) send(t *testing.T, args [][]byte) {
	t.Helper()
	w := resp.Writer{}
	w.Array(len(args))
	for _, arg := range args {
		w.Bulk(arg)
	}
	if _, err := c.Write(w.Buf); err != nil {
		t.Fatal(err)
	}
}

// Clients that subscribe and publish get the same bytes as from Redis.
func TestSubscribingAgreesWithRedis(t *testing.T) {
	redis := startRedis(t)
	theirs := &talkers{t: t, clients: map[string]*talker{}, dial: func() net.Conn {
		conn, err := net.Dial("unix", redis.conn.RemoteAddr().String())
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}}
	server := serve(t, newNode(t))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener, frontend.Single) }() // until the server stops
	ours := &talkers{t: t, clients: map[string]*talker{}, dial: func() net.Conn {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}}
	for _, line := range []string{
		"1: ping", "1: ping a b", "1: subscribe", "1: subscribe a b a", "1: ping", "1: ping x y", "1: get k",
		"1: client id", "1: hello 3", "1: nope", "1: multi",
		"2: publish a hello", "2: publish b ''", "2: publish c x", "2: publish", "2: publish a", "2: publish a b c",
		"1: psubscribe a* *b [cd] nothing", "2: publish b x", "2: publish c x", "1: unsubscribe b nope",
		"2: publish b x", "1: unsubscribe", "1: unsubscribe", "1: get k",
		"2: publish a x", "1: punsubscribe a* nope", "2: publish a y", "1: ssubscribe a s", "2: publish a z",
		"2: spublish a z", "2: spublish s z", "2: spublish c z",
		"2: pubsub channels", "2: pubsub numpat", "2: pubsub shardnumsub a s c",
		"2: pubsub numsub a b", "2: pubsub numsub", "2: pubsub shardnumsub",
		"1: sunsubscribe a a", "1: sunsubscribe", "1: sunsubscribe", "2: pubsub shardchannels",
		"2: pubsub numpat x", "2: pubsub channels a b", "2: pubsub nope", "2: pubsub",
		"1: punsubscribe [cd]", "1: punsubscribe *b", "1: punsubscribe", "1: punsubscribe", "1: get k",
		"1: subscribe a", "1: reset", "2: publish a x", "1: get k",
		"3: hello 3 setname x", "3: subscribe a", "3: psubscribe a", "3: get k", "3: ping", "3: ping x",
		"2: publish a x", "1: ssubscribe a", "2: spublish a x", "3: ssubscribe a", "2: spublish a x",
		"2: pubsub channels *", "2: pubsub channels b*", "2: pubsub shardchannels", "2: pubsub shardchannels b*",
		"2: pubsub numsub a a b",
		"3: unsubscribe nope", "3: unsubscribe a", "3: punsubscribe", "3: punsubscribe",
		"3: sunsubscribe", "3: unsubscribe",
		"3: subscribe a", "3: hello 2", "3: get k", "2: publish a x", "2: pubsub numsub a",
	} {
		want, got := theirs.say(line), ours.say(line)
		if strings.Contains(line, "hello") { // the reply names version and client
			continue
		}
		if got != want {
			t.Errorf("%s\nours:\n%s\ntheirs:\n%s", line, got, want)
		}
	}
}

// A client that publishes to itself gets the message after the reply, and a pipeline runs in order.
func TestPublishInPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		dial := serveClients(t, n)
		a, b := dial(), dial()
		a.do("hello 3")
		a.do("subscribe c")
		a.send("publish c 1", "set k 1", "publish c 2", "get k")
		for _, want := range []any{
			int64(1), replyStatus("OK"), int64(1), "1", []any{"message", "c", "1"}, []any{"message", "c", "2"},
		} {
			if got := a.receive(); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		// A PUBLISH that follows a write is delivered after that write completes.
		b.do("subscribe c")
		n.cluster.async = true
		a.send("set k 2", "publish c k", "set k 3")
		b.receive()
		if got := dial().do("get k"); got != "2" && got != "3" {
			t.Errorf("who was told reads %v", got)
		}
	})
}

// A client that has turned replies off still gets subscription confirmations and messages.
func TestSubscribingWithoutReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		dial := serveClients(t, n)
		a, b := dial(), dial()
		a.send("client reply off", "get k", "subscribe c", "ping")
		if got := a.receive(); fmt.Sprint(got) != "[subscribe c 1]" {
			t.Errorf("%v", got)
		}
		b.do("publish c x")
		if got := a.receive(); fmt.Sprint(got) != "[message c x]" {
			t.Errorf("%v", got)
		}
	})
}

// CLIENT LIST and INFO report subscriptions, which end with the connection.
func TestSubscriptionsShow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		dial := serveClients(t, n)
		a, b := dial(), dial()
		b.do("ping")
		a.do("subscribe a")
		a.do("psubscribe a*")
		a.do("psubscribe b*")
		a.do("ssubscribe s")
		if list := b.do("client list type pubsub").(string); !strings.Contains(list, " flags=P ") ||
			!strings.Contains(list, " sub=1 psub=2 ssub=1 ") {
			t.Errorf("%q", list)
		}
		if list := b.do("client list type normal").(string); !strings.Contains(list, " sub=0 ") ||
			strings.Count(list, "\n") != 1 {
			t.Errorf("%q", list)
		}
		for _, want := range []string{"pubsub_channels:1\r\n", "pubsub_patterns:2\r\n", "pubsubshard_channels:1\r\n"} {
			if info := b.do("info stats").(string); !strings.Contains(info, want) {
				t.Errorf("%q is not in INFO", want)
			}
		}
		if got := a.do("quit"); got != replyStatus("OK") {
			t.Errorf("QUIT of a subscriber: %v", got)
		}
		synctest.Wait()
		if got := b.do("pubsub numsub a"); fmt.Sprint(got) != "[a 0]" {
			t.Errorf("%v when the subscriber is gone", got)
		}
	})
}
