package cli

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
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
