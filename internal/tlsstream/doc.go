// Package tlsstream provides TLS over non-blocking sockets.
//
// crypto/tls expects a blocking connection, and cannot continue after a write has timed out. Neither suits an event
// loop. A [Stream] therefore gives crypto/tls a transport that never blocks: reads return the bytes that have arrived,
// and encrypted output is buffered until the socket accepts it.
//
// [Conn] wraps a Stream as a net.Conn for callers that may block. [Listener] accepts such connections, and can serve
// TLS and plaintext clients on one port.
package tlsstream
