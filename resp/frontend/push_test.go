package frontend

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"
)

// session returns the server-side session of a test client.
func (h *tester) session(c *client) *Session {
	c.t.Helper()
	c.send("PING\r\n")
	c.expect("+PONG\r\n")
	found := h.server.Clients(Filter{Addr: c.addr()})
	if len(found) != 1 {
		c.t.Fatalf("%d sessions of one client", len(found))
	}
	return found[0]
}

// Push messages reach an idle client at once and in order.
func TestPush(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		s := h.session(c)
		s.Push([]byte("+one\r\n"))
		c.expect("+one\r\n")
		h.server.BeginPushes()
		var want strings.Builder
		for i := range 300 {
			m := fmt.Sprintf("$%d\r\n%s\r\n", 500*i, strings.Repeat("x", 500*i))
			want.WriteString(m)
			s.Push([]byte(m))
		}
		h.server.EndPushes()
		c.expect(want.String())
	})
}

// A push message follows the replies of a running batch, but precedes the reply to a blocked command.
func TestPushKeepsRepliesWhole(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		s := h.session(c)
		c.send("ECHO a\r\nHOLD b\r\n")
		await(t, h.held)
		s.Push([]byte("+pushed\r\n"))
		h.release <- struct{}{}
		c.expect("$1\r\na\r\n$1\r\nb\r\n+pushed\r\n")

		c.send("ECHO a\r\nWAIT b\r\n")
		await(t, h.held)
		s.Push([]byte("+pushed\r\n"))
		c.expect("$1\r\na\r\n+pushed\r\n")
		h.release <- struct{}{}
		c.expect("$1\r\nb\r\n")

		c.send("HOLD a\r\nWAIT b\r\n")
		await(t, h.held)
		s.Push([]byte("+before it blocks\r\n"))
		time.Sleep(10 * time.Millisecond) // let the driver find the batch running
		h.release <- struct{}{}
		await(t, h.held)
		c.expect("$1\r\na\r\n+before it blocks\r\n")
		h.release <- struct{}{}
		c.expect("$1\r\nb\r\n")

		c.send("PAGES\r\n")
		c.expect("+BEGIN\r\n")
		s.Push([]byte("+pushed\r\n"))
		if n, err := io.CopyN(io.Discard, c.r, testPages*testPage); err != nil {
			t.Fatalf("%d bytes: %v", n, err)
		}
		c.expect("+END\r\n+pushed\r\n")
	})
}

// Messages pushed concurrently while the client sends commands arrive intact, and in order for each sender.
func TestPushAmongReplies(t *testing.T) {
	const pushers, each, commands = 4, 500, 500
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		s := h.session(c)
		var work sync.WaitGroup
		defer work.Wait()
		for p := range pushers {
			work.Go(func() {
				for i := range each {
					s.Push(fmt.Appendf(nil, "+push %d %d\r\n", p, i))
				}
			})
		}
		work.Go(func() {
			for i := range commands {
				name := []string{"ECHO", "LATER"}[i%2]
				_, _ = fmt.Fprintf(c, "%s %04d\r\n", name, i) // the reader reports any error
			}
		})
		next, replied := [pushers]int{}, 0
		for range pushers*each + commands {
			line, err := c.r.ReadString('\n')
			if err != nil {
				t.Fatal(err)
			}
			if line == "$4\r\n" {
				c.expect(fmt.Sprintf("%04d\r\n", replied))
				replied++
				continue
			}
			var p, i int
			if _, err := fmt.Sscanf(line, "+push %d %d", &p, &i); err != nil || i != next[p] {
				t.Fatalf("%q, want number %d: %v", line, next[p], err)
			}
			next[p]++
		}
	})
}

// A handler can place its reply after the messages pushed so far.
func TestTakePushes(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		s := h.session(c)
		c.send("HOLD b\r\n")
		await(t, h.held)
		s.Push([]byte("+one\r\n"))
		s.Push([]byte("+two\r\n"))
		s.TakePushes() // the test acts as the handler and owns the batch
		s.Push([]byte("+three\r\n"))
		h.release <- struct{}{}
		c.expect("+one\r\n+two\r\n$1\r\nb\r\n+three\r\n")
	})
}

// A subscriber that does not read is closed at the Pub/Sub output limit and blocks nobody. One that only listens does
// not time out.
func TestSlowSubscriber(t *testing.T) {
	limit := func(l *Limits) { l.Subscribers.Hard, l.Timeout = 8<<20, time.Second }
	eachDriver(t, limit, func(t *testing.T, h *tester, dial func() *client) {
		slow, quick := dial(), dial()
		to := []*Session{h.session(slow), h.session(quick)}
		for _, s := range to {
			s.SetSubscriptions(1, 0, 0)
		}
		message := append(bytes.Repeat([]byte("x"), 1<<20), '\n')
		for i := 0; h.server.Stats().OutputLimitCuts == 0; i++ {
			if i == 100 {
				t.Fatal("100 MB were taken for a client that does not read")
			}
			for _, s := range to {
				s.Push(message)
			}
			if got, err := quick.r.ReadSlice('\n'); err != nil && len(got) == 0 {
				t.Fatal(err)
			}
			if _, err := io.CopyN(io.Discard, quick.r, int64(len(message)-quick.r.Size())); err != nil {
				t.Fatal(err)
			}
		}
		if gone := await(t, h.closed); gone != to[0] {
			t.Errorf("%s was cut", gone.RemoteAddr)
		}
		quick.send("PING\r\n")
		quick.expect("+PONG\r\n")
	})
}
