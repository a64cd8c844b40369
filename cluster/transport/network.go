package transport

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Network abstracts the network: TCP in production, in memory in tests. Connections must be reliable ordered byte
// streams, and Write must report exactly how many bytes it accepted, because ErrNotSent depends on it.
type Network interface {
	Listen(address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// TCP is the Network of the operating system, with Nagle's algorithm off and keepalive on.
type TCP struct{}

// keepAlive makes the kernel detect a vanished machine in about 15 s. Heartbeats detect it sooner; this covers
// connections that are still in their handshake.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 2}

// Listen listens on host:port. An IPv4 or IPv6 address, including a wildcard, listens on that address family only.
// An empty host listens on both.
func (TCP) Listen(address string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAliveConfig: keepAlive}
	network := "tcp"
	if host, _, err := net.SplitHostPort(address); err == nil {
		switch ip, err := netip.ParseAddr(host); {
		case err != nil: // a name, or none
		case ip.Is4():
			network = "tcp4"
		default:
			network = "tcp6"
		}
	}
	return lc.Listen(context.Background(), network, address)
}

// Dial connects to host:port. Go sets TCP_NODELAY on every TCP connection.
func (TCP) Dial(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: keepAlive}
	return d.DialContext(ctx, "tcp", address)
}

// onLoopback reports whether the far end of a connection is this machine. Only TCP leaves the machine: any other type
// of address belongs to an in-memory network or a local socket.
func onLoopback(conn net.Conn) bool {
	tcp, ok := conn.RemoteAddr().(*net.TCPAddr)
	return !ok || tcp.IP.IsLoopback()
}
