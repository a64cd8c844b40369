package console

import (
	"fmt"
	"io"
	"net"
	"time"
)

// MaxReplyBytes limits the replies to one HTTP request, per node and in total.
const MaxReplyBytes = 16 << 20

// A trailing QUIT makes the server close the connection, which marks the end of the replies.
const (
	quit      = "*1\r\n$4\r\nQUIT\r\n"
	quitReply = "+OK\r\n"
)

func errLong(limit int) error {
	return fmt.Errorf("the replies are longer than %d MB: ask for less at a time", limit>>20)
}

// RoundTrip sends RESP-encoded commands over a dedicated connection and returns the replies. The caller closes the
// connection.
func RoundTrip(c net.Conn, commands []byte, timeout time.Duration) ([]byte, error) {
	return RoundTripUpTo(c, commands, timeout, MaxReplyBytes)
}

// RoundTripUpTo is RoundTrip with another limit for the bytes of the replies.
func RoundTripUpTo(c net.Conn, commands []byte, timeout time.Duration, limit int) ([]byte, error) {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	// a node that rejects the connection never reads
	go func() { _, _ = c.Write(append(commands[:len(commands):len(commands)], quit...)) }()
	replies, err := io.ReadAll(io.LimitReader(c, int64(limit)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("no reply within %s", timeout.Round(time.Second/10))
	case len(replies) > limit:
		return nil, errLong(limit)
	}
	if end := len(replies) - len(quitReply); end >= 0 && string(replies[end:]) == quitReply {
		replies = replies[:end]
	}
	return replies, nil
}
