package redis

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/frontend"
)

// client is a connection to a handler behind a real server.
type client struct {
	t      *testing.T
	conn   net.Conn
	reader *bufio.Reader
}

// serveClients puts a server in front of the node and returns a dial function.
func serveClients(t *testing.T, n *node) (dial func() *client) {
	return piped(t, serve(t, n))
}

func piped(t *testing.T, server *frontend.Server) (dial func() *client) {
	return func() *client {
		ours, theirs := net.Pipe()
		go server.ServeConn(theirs, frontend.Single)
		return newClient(t, ours)
	}
}

func newClient(t *testing.T, conn net.Conn) *client {
	t.Cleanup(func() { _ = conn.Close() })
	return &client{t: t, conn: conn, reader: bufio.NewReader(conn)}
}

func serve(t *testing.T, n *node) *frontend.Server {
	server := frontend.NewServer(frontend.Options{Handler: n.Handler, Limits: frontend.DefaultLimits()})
	n.Handler.Clients = server
	t.Cleanup(func() {
		// The test's context has ended by now, but Shutdown must wait for commands that still use the store.
		if err := server.Shutdown(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return server
}

func (c *client) send(lines ...string) {
	c.t.Helper()
	if _, err := c.conn.Write([]byte(strings.Join(lines, "\r\n") + "\r\n")); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) receive() any {
	c.t.Helper()
	v, err := readReply(c.reader)
	if err != nil {
		c.t.Fatal(err)
	}
	return v
}

func (c *client) do(line string) any {
	c.t.Helper()
	c.send(line)
	return c.receive()
}

func TestClientsSeeEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		dial := serveClients(t, n)
		a := dial()
		a.do("ping") // connections are numbered as they come
		b := dial()
		b.do("client setname b")
		b.do("client setinfo lib-name lib")
		b.do("select 3")
		id := b.do("client id").(int64)
		list := a.do("client list").(string)
		lines := strings.Split(strings.TrimSuffix(list, "\n"), "\n")
		if len(lines) != 2 || !strings.Contains(lines[0], " cmd=client|list ") ||
			!strings.Contains(lines[1], " cmd=client|id ") ||
			!strings.Contains(lines[1], " name=b ") || !strings.Contains(lines[1], " db=3 ") ||
			!strings.Contains(lines[1], " lib-name=lib ") {
			t.Errorf("%q", list)
		}
		if info := b.do("client info").(string); !strings.Contains(info, " cmd=client|info ") {
			t.Errorf("%q", info)
		}
		if killed := a.do(fmt.Sprintf("client kill id %d", id)); killed != int64(1) {
			t.Errorf("killed %v", killed)
		}
		if _, err := b.reader.ReadByte(); err == nil {
			t.Error("a killed connection is open")
		}
		synctest.Wait()
		if killed := a.do("client kill skipme no type normal"); killed != int64(1) {
			t.Errorf("killed itself: %v", killed)
		}
		if _, err := a.reader.ReadByte(); err == nil {
			t.Error("a connection that killed itself is open")
		}
	})
}

func TestPausedClientsGoOnByThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		dial := serveClients(t, n)
		a, b := dial(), dial()
		if got := a.do("client pause 500 write"); got != replyStatus("OK") {
			t.Fatal(got)
		}
		start := time.Now()
		b.send("t.get k", "t.set k 1", "t.get k")
		if got := b.receive(); got != (replyNull{}) {
			t.Errorf("a read: %v", got)
		}
		if got := b.receive(); got != replyStatus("OK") || time.Since(start) != 500*time.Millisecond {
			t.Errorf("a write: %v after %s", got, time.Since(start))
		}
		b.receive()
		a.do("client pause 100000")
		b.send("ping")
		synctest.Wait()
		_ = b.conn.Close() // a paused client that disconnects is released
	})
}

// A client that requests much data without reading it gets backpressure, and receives everything once it reads.
func TestUnreadRepliesHoldThePipelineUp(t *testing.T) {
	n := newNode(t)
	n.settings.ProtoMaxBulkLen = 1 << 20
	c := serveClients(t, n)()
	const size, gets = 1_000_000, 400
	c.do("setrange k 999999 x")
	c.do("get k")
	go c.conn.Write([]byte(strings.Repeat("get k\r\n", gets)))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range gets {
		if got := c.receive(); len(got.(string)) != size {
			t.Fatalf("%.100q", got)
		}
		if i == 0 {
			time.Sleep(200 * time.Millisecond) // no condition to wait for: this checks that nothing happens
			runtime.ReadMemStats(&after)
		}
	}
	if taken := after.TotalAlloc - before.TotalAlloc; taken > 100*size {
		t.Errorf("%d MB were taken for the client", taken>>20)
	}
}

// Buffers of long replies are reused across connections. Each client gets its own bytes, whatever the lengths and
// order.
func TestLongRepliesAreNotMixedUp(t *testing.T) {
	n := newNode(t)
	n.settings.ProtoMaxBulkLen = 1 << 20
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := serve(t, n)
	go server.Serve(listener, frontend.Single)
	dial := func() *client {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		return newClient(t, conn)
	}
	lengths := []int{1, 100, 4 << 10, 9<<10 - 20, 16<<10 - 7, 16 << 10, 40_000, 64 << 10, 72 << 10, 200_000}
	rounds := 60
	if !testkit.Soak {
		rounds = 6
	}
	var clients sync.WaitGroup
	for i := range 6 {
		if i == 4 {
			dial = piped(t, server)
		}
		c := dial()
		letter := string(rune('a' + i))
		for _, length := range lengths {
			for left := length; left > 0; left -= 50_000 {
				c.do(fmt.Sprintf("append %s%d %s", letter, length, strings.Repeat(letter, min(left, 50_000))))
			}
			c.do(fmt.Sprintf("rpush %sl%d %s", letter, length, strings.Repeat(letter+" ", min(length/10, 5_000)+1)))
		}
		_ = c.conn.SetReadDeadline(time.Now().Add(time.Minute)) // a wrong length would block forever
		random := rand.New(rand.NewPCG(uint64(i), 1))
		clients.Go(func() {
			for range rounds {
				var batch, want []string
				for range 1 + random.IntN(40) {
					length := lengths[random.IntN(len(lengths))]
					whole := strings.Repeat(letter, length)
					switch random.IntN(4) {
					case 0:
						batch, want = append(batch, "echo "+letter), append(want, letter)
					case 1:
						batch = append(batch, fmt.Sprintf("mget %s%d %[1]s1", letter, length))
						want = append(want, fmt.Sprint([]any{whole, letter}))
					case 2:
						batch = append(batch, fmt.Sprintf("lrange %sl%d 0 -1", letter, length))
						want = append(want,
							fmt.Sprint(strings.Fields(strings.Repeat(letter+" ", min(length/10, 5_000)+1))))
					default:
						batch, want = append(batch, fmt.Sprintf("get %s%d", letter, length)), append(want, whole)
					}
				}
				go c.conn.Write([]byte(strings.Join(batch, "\r\n") + "\r\n"))
				for j, want := range want {
					if got := fmt.Sprint(c.receive()); got != want {
						t.Errorf("%s: %d bytes %.60q instead of %d bytes %.60q",
							batch[j], len(got), got, len(want), want)
						return
					}
				}
			}
		})
	}
	clients.Wait()
}
