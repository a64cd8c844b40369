package transport

import "time"

// Handler serves the requests of peers.
type Handler interface {
	// ServeBatch receives the requests from one read of a peer's connection, in call order. It may run on an event
	// loop, so it must not block. The slice is reused after it returns; the requests are not.
	ServeBatch(from string, batch []*Request)
}

// Request is one request from a peer.
type Request struct {
	// Kind and Payload are what the peer passed to Call. The payload belongs to the handler until it calls Free.
	Kind    uint8
	Payload []byte
	// RingVersion is the ring version that the sender assumed, or 0.
	RingVersion uint64
	// From is the id of the sender, authenticated.
	From string
	// Timeout is how long the sender waits for the reply, from the time of the call.
	Timeout time.Duration
	// Delay is the request's age when it was read: its time in the sender's queue, in the network and in both kernels'
	// buffers. It is never an underestimate, and overestimates by at most the fastest recent delivery; see the package
	// documentation. For a long request that took more than half its timeout to send, it is the age of the last part.
	Delay time.Duration
	// InRound is set if the handler runs in the round of an event loop, which batches the work that it starts.
	InRound bool

	buffer    []byte // holds Payload; nil for a long or empty one
	conn      *incoming
	id        uint64
	stamp     int64
	responded bool // under conn.mu
}

// Age is like Delay, but measured now. Once it exceeds Timeout, the sender has given up on the request.
func (r *Request) Age() time.Duration {
	return time.Duration(max(0, r.conn.clock.micros()-r.stamp)) * time.Microsecond
}

// Respond sends the reply, concatenating the parts of the payload. It may be called from any goroutine and does not
// block. Only the first call has an effect, and none does once the connection has ended. A payload of up to MaxShort
// bytes is copied; a longer one must not be modified afterwards.
func (r *Request) Respond(status uint8, payload ...[]byte) {
	size := replyHead + sizeOf(payload)
	in := r.conn
	options := &in.transport.options
	long := size-replyHead > MaxShort

	in.mu.Lock()
	if r.responded || in.closed {
		in.mu.Unlock()
		return
	}
	r.responded = true
	delete(in.keptAlive, r.id)
	if !long && in.full(lengthSize+size) {
		in.closeLocked(errSlowReader)
		in.mu.Unlock()
		return
	}
	mustWake := false
	switch {
	case size > options.MaxMessage || (long && !in.long.fits(size, options.MaxLongBytes)):
		mustWake = in.addFrame(frameFailed, r.id)
	case long:
		s := newStream(r.id, appendReplyHead(nil, r.id, status), payload)
		s.called, s.limit = in.clock.micros(), options.RequestTimeout.Microseconds()
		mustWake = in.addStream(s)
	default:
		in.buf = appendReply(in.buf, r.id, status, size-replyHead, payload)
		mustWake = in.appended(lengthSize+size, in.transport.relay.defers(&in.endpoint))
	}
	in.mu.Unlock()
	if mustWake {
		in.wakeWriter()
	}
}

// KeepAlive keeps the sender's call from timing out until Respond. It is for work that may take long, but is sure to
// end, and must be called before Respond. Peers below VersionLagging ignore it.
func (r *Request) KeepAlive() {
	in := r.conn
	if in == nil {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.keptAlive == nil {
		in.keptAlive = map[uint64]bool{}
	}
	if !r.responded && !in.keptAlive[r.id] {
		in.keptAlive[r.id] = true
		in.keepAlive(r.id, max(r.Timeout/4, time.Millisecond))
	}
}

func (in *incoming) keepAlive(id uint64, interval time.Duration) {
	time.AfterFunc(interval, func() {
		in.mu.Lock()
		open := in.keptAlive[id] && !in.closed
		in.mu.Unlock()
		if open {
			in.sendFrame(frameGrant, id)
			in.keepAlive(id, interval)
		}
	})
}
