package console

import (
	"fmt"
	"io"
	"net"
	"time"
)

// maxReplyBytes limits the replies to one HTTP request, per node and in total.
const maxReplyBytes = 16 << 20

// A trailing QUIT makes the server close the connection, which marks the end of the replies.
const (
	quit      = "*1\r\n$4\r\nQUIT\r\n"
	quitReply = "+OK\r\n"
)

var errLong = fmt.Errorf("the replies are longer than %d MB: ask for less at a time", maxReplyBytes>>20)

// RoundTrip sends RESP-encoded commands over a dedicated connection and returns the replies. The caller closes the
// connection.
func RoundTrip(c net.Conn, commands []byte, timeout time.Duration) ([]byte, error) {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	// a node that rejects the connection never reads
	go func() { _, _ = c.Write(append(commands[:len(commands):len(commands)], quit...)) }()
	replies, err := io.ReadAll(io.LimitReader(c, maxReplyBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("no reply within %s", timeout.Round(time.Second/10))
	case len(replies) > maxReplyBytes:
		return nil, errLong
	}
	if end := len(replies) - len(quitReply); end >= 0 && string(replies[end:]) == quitReply {
		replies = replies[:end]
	}
	return replies, nil
}
