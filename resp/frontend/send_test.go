package frontend

import (
	"bytes"
	"io"
	"testing"
)

const (
	testPages = 300
	testPage  = 64 << 10
)

// sendPages is the command PAGES: many pages, between two statuses.
func (h *tester) sendPages(s *Session) {
	s.Out.SimpleString("BEGIN")
	before := s.Out.Buf
	s.Out.Buf = nil
	limit, ok := int64(0), s.Send(before)
	for i := 0; i < testPages && ok; i++ {
		ok = s.Send(bytes.Repeat([]byte{byte('a' + i%26)}, testPage))
		limit = max(limit, s.conn.queued.Load())
	}
	if !ok {
		s.Close = true
		h.hungUp <- struct{}{}
		return
	}
	h.queued <- limit
	s.Out.SimpleString("END")
}

// Pages arrive intact and in order between other replies, and few are queued at a time.
func TestPagesWaitForTheClient(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		c.send("PAGES\r\nPAGES\r\n")
		page := make([]byte, testPage)
		for range 2 {
			c.expect("+BEGIN\r\n")
			for i := range testPages {
				if _, err := io.ReadFull(c.r, page); err != nil {
					t.Fatal(err)
				}
				if want := bytes.Repeat([]byte{byte('a' + i%26)}, testPage); !bytes.Equal(page, want) {
					t.Fatalf("page %d is %.20q …", i, page)
				}
			}
			c.expect("+END\r\n")
			if limit := await(t, h.queued); limit > sendAhead+testPage {
				t.Errorf("%d bytes waited for the client", limit)
			}
		}
	})
}

// Sending stops when the client disconnects.
func TestPagesEndWithTheClient(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		c.send("PAGES\r\n")
		c.expect("+BEGIN\r\n")
		c.Close()
		await(t, h.hungUp)
		await(t, h.closed)
	})
}

// A client may send a long pipeline after a command with a long reply, and only then start reading.
func TestPagesWhileTheClientSends(t *testing.T) {
	eachDriver(t, nil, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		const n, size = 500, 100_000
		c.send("PAGES\r\n")
		for range n {
			if _, err := c.Write(appendCommand(nil, []byte("ECHO"), make([]byte, size))); err != nil {
				t.Fatal(err)
			}
		}
		c.expect("+BEGIN\r\n")
		if _, err := io.CopyN(io.Discard, c.r, testPages*testPage); err != nil {
			t.Fatal(err)
		}
		c.expect("+END\r\n")
		for range n {
			c.expect("$100000\r\n")
			if _, err := c.r.Discard(size + 2); err != nil {
				t.Fatal(err)
			}
		}
		if limit := await(t, h.queued); limit > sendAhead+testPage {
			t.Errorf("%d bytes waited for the client", limit)
		}
	})
}

// Input that arrives while a long reply is queued counts against the query buffer limit.
func TestPagesWhileTheClientSendsTooMuch(t *testing.T) {
	eachDriver(t, func(l *Limits) { l.MaxQuery = 10 << 20 }, func(t *testing.T, h *tester, dial func() *client) {
		c := dial()
		c.send("PAGES\r\n")
		command := appendCommand(nil, []byte("ECHO"), make([]byte, 100_000))
		for {
			if _, err := c.Write(command); err != nil {
				break
			}
		}
		await(t, h.hungUp)
		await(t, h.closed)
		if st := h.server.Stats(); st.QueryLimitCuts != 1 {
			t.Errorf("%+v", st)
		}
	})
}
