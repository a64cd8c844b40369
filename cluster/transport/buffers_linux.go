package transport

import (
	"net"

	"golang.org/x/sys/unix"
)

// unsentBytes limits the data that the kernel buffers beyond what it can send at once. Unlimited, it buffers megabytes
// on a fast link, and a short frame would wait for all of them.
const unsentBytes = 256 << 10

// unreadBytes is roughly the receive buffer for a nearby peer. By default the kernel buffers many megabytes, and a
// short frame waits until all are read. A distant peer needs the large buffer to fill the link.
const unreadBytes = 256 << 10

// isNear reports whether unreadBytes covers the round-trip time, in microseconds, at 1 GB/s. 0 means that the time is
// unknown.
func isNear(roundTrip uint32) bool { return roundTrip > 0 && roundTrip <= unreadBytes/1000 }

// limitBuffers bounds what the kernel buffers for a connection.
func limitBuffers(conn net.Conn) {
	raw := rawOf(conn)
	if raw == nil {
		return
	}
	raw.Control(func(fd uintptr) {
		// Best effort: without these options frames only wait longer.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes)
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && isNear(info.Min_rtt) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, unreadBytes)
		}
	})
}
