//go:build !linux

package transport

import "net"

// detach returns nil. Outside Linux, goroutines do all reading and writing.
func detach(net.Conn) socket { return nil }

func limitBuffers(net.Conn) {}
