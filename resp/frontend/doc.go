// Package frontend serves client connections. It parses requests with package resp, enforces resource limits and keeps
// per-connection sessions. It implements no commands: a [Handler] runs those. Start reading at handler.go, then conn.go
// and loop_linux.go.
//
// # Life of a connection
//
// A connection repeats the first four of these phases, and may end with the fifth:
//
//	read    Bytes are read into a buffer borrowed from the driver. On an event loop that buffer is shared, so
//	        an idle connection holds none.
//	parse   The complete commands become a batch whose arguments point into the buffer. A partial command
//	        moves to a per-connection buffer that grows as bytes arrive. The remainder of a large command is
//	        read on its own goroutine, to keep the event loop responsive.
//	serve   The Handler runs the batch and appends replies to Session.Out. It may finish asynchronously; the
//	        connection is then suspended and starts no further batch.
//	write   Replies are sent, and what the socket does not accept is queued, up to the output limits. A
//	        Handler with a long reply gets backpressure from Session.Send. Reading continues meanwhile,
//	        because many clients send a whole pipeline before they read.
//	linger  When the server ends a connection, it half-closes the socket and discards input for a bounded
//	        time. Closing while the client still sends would reset the connection and lose replies in flight.
//
// # Drivers
//
// Two drivers move connections through these phases. They share the state machine (conn), the parser, the sessions and
// the limits, and pass the same tests. On Linux, TCP and Unix sockets are served by a few event loops over epoll
// (loopConn). Every other connection gets its own goroutine (goroutineConn).
//
// # Why the event loop is our own
//
// A goroutine per connection, the model of package net and of the redcon library, costs a goroutine switch for every
// request that is not pipelined, and a stack and buffers for every idle client. More importantly, it has no point at
// which the work of many connections comes together. The loop's round provides one:
//
//   - Group commit. [Options] Hold and Release bracket each round, so the writes of all ready connections are committed
//     together.
//   - Batched replies. Replies are sent at the end of the round, so a client with many connections wakes once for
//     several replies.
//   - Peers. The loop also reads the connections of other nodes ([Server.Watch]), so a replicated command needs no
//     second goroutine on any node.
//   - Inline completion. A goroutine that finishes a suspended batch takes over the sleeping loop and writes the reply
//     itself, without waking another thread.
//   - Shared memory. Read buffers, batches and reply buffers belong to the loop and are lent only to busy connections.
//
// These need control over the loop's scheduling and memory. Kindred uses redcon only to encode replies (resp.Writer)
// and as a baseline in bench.
//
// # Limits
//
// No input may crash the process, monopolize it or exhaust its memory. Arguments are counted and measured before they
// are stored, memory is allocated for bytes received rather than bytes announced, and a client that does not read its
// replies is disconnected. Protocol errors use Redis's texts.
package frontend
