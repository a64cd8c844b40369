package cli

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestHealthWaitsThroughResets(t *testing.T) {
	for _, test := range []struct {
		resets  int32
		healthy bool
	}{{2, true}, {1000, false}} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > test.resets {
				return
			}
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			_ = conn.(*net.TCPConn).SetLinger(0) // closing then sends a reset
			_ = conn.Close()
		}))
		err := (&HealthCommand{URL: server.URL, Watch: true}).Run(io.Discard)
		server.Close()
		if (err == nil) != test.healthy {
			t.Errorf("after %d resets: %v", test.resets, err)
		}
	}
}

func TestHealthWaitsThroughClosedClientPort(t *testing.T) {
	const info = "node_state:member\r\nslots_without_quorum:0\r\n"
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		for accepted := 0; ; accepted++ {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if accepted >= 2 {
				_, _ = fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(info), info)
			}
			_ = conn.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, conn) // closing with unread input would send a reset
			_ = conn.Close()
		}
	}()
	health := HealthCommand{Server: listener.Addr().String(), Watch: true}
	health.Timeout = time.Minute
	if err := health.Run(io.Discard); err != nil {
		t.Error(err)
	}
}

func TestHealthWaitsForTheStrictCheck(t *testing.T) {
	var strict atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		strict.Store(r.URL.Query().Has("strict"))
	}))
	defer server.Close()
	for _, watch := range []bool{false, true} {
		err := (&HealthCommand{URL: server.URL + "/readyz", Watch: watch}).Run(io.Discard)
		if err != nil || strict.Load() != watch {
			t.Errorf("with -w %v it is strict %v: %v", watch, strict.Load(), err)
		}
	}
}

// A node that is opening its store accepts connections, but does not answer.
func TestHealthWaitsThroughTimeouts(t *testing.T) {
	const info = "node_state:member\r\nslots_without_quorum:0\r\n"
	for protocol, reply := range map[string]string{
		"RESP": fmt.Sprintf("$%d\r\n%s\r\n", len(info), info), "HTTP": "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n",
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for accepted := 0; ; accepted++ {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				if _, _ = conn.Read(make([]byte, 1024)); accepted >= 2 {
					_, _ = io.WriteString(conn, reply)
				}
				_, _ = io.Copy(io.Discard, conn)
				_ = conn.Close()
			}
		}()
		health := HealthCommand{Server: listener.Addr().String(), Watch: true}
		if protocol == "HTTP" {
			health.URL, health.Server = "http://"+health.Server, ""
		}
		health.Timeout = 50 * time.Millisecond
		if err := health.Run(io.Discard); err != nil {
			t.Errorf("%s: %v", protocol, err)
		}
		_ = listener.Close()
	}
}
