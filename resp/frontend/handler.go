package frontend

// Handler runs the commands of connections. Its methods are called concurrently for different sessions, and
// sequentially for any one session.
type Handler interface {
	// Opened is called for a new connection, before its first command.
	Opened(s *Session)
	// Serve runs a batch: one or more complete commands in order, each with at least one argument. It appends their
	// replies to s.Out in the same order.
	//
	// Serve returns true if it has finished the batch. Otherwise it must call done exactly once, later, from any
	// goroutine, and it owns the session and the batch until then. The batch and the bytes it points to are invalid
	// once the batch is finished.
	//
	// Setting s.Close closes the connection after the replies are sent, and the handler must then skip the rest of the
	// batch. The same applies when s.OutputExceeded reports true, which the handler should check after each command
	// with a large reply.
	Serve(s *Session, batch [][][]byte, done func()) bool
	// Closed is the last call for a session. By then s.Context is done and no batch is running.
	Closed(s *Session)
}
