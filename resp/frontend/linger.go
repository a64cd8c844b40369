package frontend

import (
	"errors"
	"os"
	"time"

	"github.com/kindredkv/kindred/resp"
)

// Closing a socket while the client is still sending makes the kernel send a reset, which destroys replies in flight.
// The server therefore does a lingering close: it shuts down its sending side, then reads and discards input until the
// client closes too or a time limit passes.
const (
	// lingerLast is the timeout of the final read.
	lingerLast = 20 * time.Millisecond
	// maxLinger bounds the total duration of a lingering close.
	maxLinger = 3 * time.Second
)

// lingerQuiet is how long a client must send nothing to count as done. It is a variable so that tests can raise it.
var lingerQuiet = 250 * time.Millisecond

// lingers reports whether the server is closing the connection gracefully on its own initiative, so that the client may
// still be sending.
func (c *conn) lingers() bool {
	return (c.stopping.Load() || c.protocolErr != resp.NoError) && !c.killed.Load()
}

// linger shuts down the sending side and discards further input.
func (t *goroutineConn) linger() {
	half, ok := t.nc.(interface{ CloseWrite() error })
	if !ok || !t.lingers() || half.CloseWrite() != nil {
		return
	}
	discarded := make([]byte, smallRead)
	end := time.Now().Add(maxLinger)
	last := false
	for quiet := time.Now().Add(lingerQuiet); time.Now().Before(end) && !t.killed.Load(); {
		_ = t.nc.SetReadDeadline(quiet)
		n, err := t.nc.Read(discarded)
		switch {
		case n > 0:
			quiet, last = time.Now().Add(lingerQuiet), false
		case errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(quiet):
			// The read was interrupted by drain.
		case errors.Is(err, os.ErrDeadlineExceeded) && !last:
			// A read that is scheduled late reports its deadline even if data has arrived. Try once more.
			quiet, last = time.Now().Add(lingerLast), true
		case err != nil:
			return
		}
	}
}
