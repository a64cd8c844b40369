package cli

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A restore sends hundreds of megabytes in one command.
func TestLongCommandOutlastsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		go func() {
			for range 20 {
				time.Sleep(time.Second) // fake time
				_, _ = io.CopyN(io.Discard, far, 64<<10)
			}
		}()
		c := &steadyConn{near, 5 * time.Second}
		if n, err := c.Write(make([]byte, 30*64<<10)); n != 20*64<<10 || err == nil {
			t.Errorf("%d bytes were written before the reader stopped; %v", n, err)
		}
	})
}
