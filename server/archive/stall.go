package archive

import (
	"context"
	"net"
	"time"
)

const (
	// dialTimeout is the S3 client's default.
	dialTimeout = 30 * time.Second
	// stallTimeout is how long a connection may make no progress. A transfer as a whole has no limit, since its
	// duration depends on the bandwidth.
	stallTimeout = time.Minute
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// withStallTimeout makes the connections of dial fail when they stall, so that their requests are retried.
func withStallTimeout(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return deadlineConn{c}, nil
	}
}

// deadlineConn renews both deadlines at every read and write: net/http reads for the response throughout an upload.
type deadlineConn struct{ net.Conn }

func (c deadlineConn) Read(b []byte) (int, error) {
	c.renew()
	return c.Conn.Read(b)
}

func (c deadlineConn) Write(b []byte) (int, error) {
	c.renew()
	return c.Conn.Write(b)
}

func (c deadlineConn) renew() {
	_ = c.SetDeadline(time.Now().Add(stallTimeout)) // fails only on a closed connection, as the transfer then does
}
