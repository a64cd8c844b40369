//go:build !linux

package transport

import (
	"io"
	"net"
)

// receiverOf returns conn itself. Only Linux has a raw receiver.
func receiverOf(conn net.Conn) io.Reader { return conn }
