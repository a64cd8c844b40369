package transport

import "net"

// socket is a connection that an event loop can read. Read never blocks: it returns tlsstream.ErrAgain when the socket
// is empty or the allowance is used up. Write blocks. Deadlines are not supported.
type socket interface {
	net.Conn
	quickSender
	// descriptor is valid until free. After Close it is always readable.
	descriptor() int
	// allow lets the following Reads return about this many bytes.
	allow(bytes int)
	// awaitInput blocks until there may be something to read, or the socket is closed.
	awaitInput()
	// free releases the descriptor of a closed socket.
	free()
}

// quickSender writes what a socket accepts without blocking. Only one goroutine may call it at a time.
type quickSender interface {
	send(b []byte) (int, error)
}

// use makes conn the endpoint's connection, and turns it into a socket if possible.
func (w *endpoint) use(conn net.Conn) {
	w.conn = conn
	if secured, ok := conn.(*tlsConn); ok {
		if w.socket = detach(secured.Conn); w.socket != nil {
			secured.Conn, secured.quick, w.send = w.socket, w.socket, secured
		}
	} else if w.socket = detach(conn); w.socket != nil {
		w.conn, w.send = w.socket, w.socket
	}
}
