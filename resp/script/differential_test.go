package script

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
)

// redis is a connection to a redis-server that runs until the test ends. The test is skipped if none is installed.
type redis struct {
	t      testing.TB
	conn   net.Conn
	reader *bufio.Reader
}

func startRedis(t testing.TB) *redis {
	t.Helper()
	conn, err := net.DialTimeout("unix", testkit.StartRedis(t), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &redis{t: t, conn: conn, reader: bufio.NewReader(conn)}
}

// do sends a command and returns its reply as it came.
func (r *redis) do(args ...[]byte) []byte {
	r.t.Helper()
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		b = append(append(fmt.Appendf(b, "$%d\r\n", len(arg)), arg...), "\r\n"...)
	}
	if _, err := r.conn.Write(b); err != nil {
		r.t.Fatal(err)
	}
	return r.reply(nil)
}

func (r *redis) reply(b []byte) []byte {
	line, err := r.reader.ReadBytes('\n')
	if err != nil {
		r.t.Fatalf("redis-server is gone: %v", err)
	}
	b = append(b, line...)
	n, _ := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
	switch line[0] {
	case '$', '=':
		if n >= 0 {
			body := make([]byte, n+2)
			if _, err := io.ReadFull(r.reader, body); err != nil {
				r.t.Fatal(err)
			}
			b = append(b, body...)
		}
	case '%':
		n *= 2
		fallthrough
	case '*', '~':
		for range n {
			b = r.reply(b)
		}
	}
	return b
}

// redisHost runs the commands of scripts on a redis-server.
type redisHost struct {
	*redis
	proto uint8
}

func (h *redisHost) Call(args [][]byte, proto uint8) []byte {
	if proto != h.proto {
		h.do([]byte("hello"), []byte{'0' + proto})
		h.proto = proto
	}
	return h.do(args...)
}

func (h *redisHost) Held() int { return 0 }

func (h *redisHost) MayCall([][]byte) (may bool, failure string) { return true, "" }

func (h *redisHost) Log(int, string) {}

// TestScriptsBehaveLikeRedis runs the scripts of testdata here and in redis-server, and compares the replies byte by
// byte.
func TestScriptsBehaveLikeRedis(t *testing.T) {
	text, err := os.ReadFile("testdata/scripts.lua")
	if err != nil {
		t.Fatal(err)
	}
	for _, proto := range []uint8{2, 3} {
		t.Run(fmt.Sprintf("RESP%d", proto), func(t *testing.T) {
			theirs := startRedis(t)
			theirs.do([]byte("hello"), []byte{'0' + proto})
			ours := &redisHost{redis: startRedis(t)}
			engine := NewEngine(256 << 20)
			for line := range strings.SplitSeq(strings.TrimSuffix(string(text), "\n"), "\n") {
				want := theirs.do([]byte("eval"), []byte(line), []byte("2"), []byte("{k}1"), []byte("{k}2"),
					[]byte("a1"), []byte("a2"))
				got := evaluate(engine, line, ours, proto)
				if string(got) != string(want) {
					t.Errorf("%s\nours   %.300q\ntheirs %.300q", line, got, want)
				}
			}
		})
	}
}

func evaluate(e *Engine, text string, host Host, proto uint8) []byte {
	s, err := Compile(text)
	if err != nil {
		return []byte("-" + err.Error() + "\r\n")
	}
	run := e.Start()
	defer run.Close()
	return run.Eval(s, &Call{
		Keys: [][]byte{[]byte("{k}1"), []byte("{k}2")}, Args: [][]byte{
			[]byte("a1"), []byte("a2"),
		}, Proto: proto, Host: host,
	}, nil)
}
