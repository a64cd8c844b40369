package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Many concurrent clients write and read large values intact, pipelined with small commands and a blocking one.
func TestLargeValues(t *testing.T) {
	t.Parallel()
	n := serve(t, "")
	var clients sync.WaitGroup
	for i := range 6 {
		c := n.client()
		clients.Go(func() {
			key, value := fmt.Sprint("k", i), strings.Repeat(string(rune('a'+i)), 4<<20)
			c.send(encode("PING") + encode("SET", key, value) + encode("GET", key) + encode("BLPOP", "none", "0.01") +
				encode("APPEND", key, "!") + encode("GETRANGE", key,
				"0", "-3") + encode("STRLEN", key) + encode("PING"))
			for _, want := range []string{
				"PONG", "OK", value, "", strconv.Itoa(len(value) + 1), value[1:], strconv.Itoa(len(value) + 1), "PONG",
			} {
				got, err := c.r.reply()
				if err != nil || want != "" && got != want {
					t.Errorf("a reply of %d bytes, %v, instead of %d", len(got), err, len(want))
					return
				}
			}
		})
	}
	clients.Wait()
}

// Values of 24 MB are written and read through each of three nodes while other clients send small commands, and all are
// served. A node that was down during such a write receives the value without a read.
func TestLargeValuesOnThreeNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("it keeps both processors busy for a quarter of a minute")
	}
	a := serve(t, t.TempDir(), "--replicas", "3")
	b := serve(t, t.TempDir(), joining(a)...)
	dir := t.TempDir()
	c := serve(t, dir, joining(a)...)
	nodes := []*node{a, b, c}
	awaitMembers(t, nodes...)

	var small sync.WaitGroup
	stop := make(chan struct{})
	for i, n := range nodes {
		client := n.client()
		small.Go(func() {
			for k := 0; ; k++ {
				select {
				case <-stop:
					return
				default:
				}
				key := fmt.Sprint("small", i, "-", k%100)
				client.send(encode("SET", key, "v") + encode("GET", key))
				for _, want := range []string{"OK", "v"} {
					if got, err := client.r.reply(); err != nil || got != want {
						t.Errorf("a small command: %q, %v", got, err)
						return
					}
				}
			}
		})
	}
	value := func(i int) string { return strings.Repeat(string(rune('a'+i)), 24<<20) }
	for i, n := range nodes {
		for j := range 2 { // usually at least one of the two is coordinated elsewhere
			key := fmt.Sprint("large", i, j)
			if got := n.client().do("SET", key, value(i)); got != "OK" {
				t.Errorf("SET of %s: %s", key, got)
			}
			if got := nodes[(i+1)%3].client().do("GET", key); got != value(i) {
				t.Errorf("GET of %s: %d bytes, %.60q", key, len(got), got)
			}
		}
	}
	close(stop)
	small.Wait()

	c.kill()
	one := a.client()
	await(t, "a quorum without the third node", func() bool { return one.do("SET", "large00", value(5)) == "OK" })
	c = launch(t, c.port, "", append([]string{"--port", strconv.Itoa(c.port), "--dir", dir}, joining(a)...)...)
	c.ready()
	await(t, "the repair of the third node", func() bool {
		return strings.Contains(c.client().do("RING", "WHERE", "large00"), " equal 1 ")
	})
}

// A hundred clients each request an 8 MB reply and do not read it. The node uses little memory for them and keeps
// serving others, and each gets its reply when it reads.
func TestUnreadLongReplies(t *testing.T) {
	t.Parallel()
	t.Run("many fields", func(t *testing.T) { leaveRepliesUnread(t, 8_000, 1000) })
	t.Run("long fields", func(t *testing.T) { leaveRepliesUnread(t, 200, 40_000) })
}

func leaveRepliesUnread(t *testing.T, fields, size int) {
	n := serveOnThreads(t, 2, "--dir", "")
	c := n.client()
	const readers = 100
	for i := 0; i < fields; {
		args := []string{"HSET", "h"}
		for range 100 {
			args = append(args, fmt.Sprint("field", i), strings.Repeat("v", size))
			i++
		}
		c.want("100", args...)
	}
	before := resident(t, n)
	var conns []net.Conn
	for range readers {
		conn, err := net.Dial("tcp", n.address(0))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, encode("HGETALL", "h")); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	for i, conn := range conns { // each has begun
		r := bufio.NewReaderSize(conn, 16)
		if line, err := r.ReadString('\n'); err != nil || line != fmt.Sprint("*", 2*fields, "\r\n") {
			t.Fatalf("reader %d: %q, %v", i, line, err)
		}
		c.want("1", "HEXISTS", "h", "field77")
	}
	if took := resident(t, n) - before; took > readers*fields*size/4 {
		t.Errorf("replies of %d MB take %d MB", readers*fields*size>>20, took>>20)
	}
	rest, err := io.ReadAll(io.LimitReader(conns[0], int64(fields*size)))
	if err != nil || bytes.Count(rest, fmt.Append(nil, "\r\n$", size, "\r\n")) < fields-fields/10 {
		t.Errorf("%d bytes were read, %v", len(rest), err)
	}
}

// Values of these sizes pass through pooled buffers. With four nodes, some commands and replies are forwarded.
func TestMediumValuesOfManyClientsStayApart(t *testing.T) {
	t.Parallel()
	// A node that a busy machine holds up must not count as failed, since a failover loses long replies.
	patient := []string{"--hedge-delay", "400ms"}
	nodes := []*node{serve(t, t.TempDir(), patient...)}
	for range 3 {
		nodes = append(nodes, serve(t, t.TempDir(), append(joining(nodes[0]), patient...)...))
	}
	awaitMembers(t, nodes...)
	var all sync.WaitGroup
	for i := range 8 {
		c, rng := nodes[i%2].client(), rand.New(rand.NewPCG(1, uint64(i)))
		all.Go(func() {
			last := map[string]string{}
			for round := range 40 {
				key := fmt.Sprint(i, ":", round%8)
				value := strings.Repeat(fmt.Sprintf("%d:%02d", i, round), (512+rng.IntN(512))<<rng.IntN(9))
				if old := c.do("SET", key, value, "GET"); round >= 8 && old != last[key] {
					t.Errorf("SET GET of %s returns %.20q, %d bytes", key, old, len(old))
				}
				last[key] = value + "!"
				c.do("SET", key, last[key])
				for _, got := range []string{c.do("GET", key), c.do("GETRANGE", key, "0", "-1")} {
					if got != last[key] {
						t.Errorf("%s is read as %.20q, %d bytes", key, got, len(got))
					}
				}
			}
		})
	}
	all.Wait()
}
