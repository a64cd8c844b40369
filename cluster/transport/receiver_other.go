//go:build !linux

package transport

import (
	"io"
	"net"
)

// receiverOf is the connection itself, but on Linux.
func receiverOf(conn net.Conn) io.Reader { return conn }
