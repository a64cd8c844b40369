// Package tlsstream is TLS for connections whose bytes somebody else moves.
//
// crypto/tls reads from a connection and writes to one, and waits for both. An event loop must not wait, and a connection whose write has timed
// out cannot go on. So a Stream gives crypto/tls a transport that never waits: what it reads is what has come, and what it writes is kept until the socket takes it.
//
// A Conn is a Stream on a net.Conn, for callers that may wait, and a Listener gives such, also to clients that may or may not speak TLS.
package tlsstream
