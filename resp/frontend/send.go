package frontend

// sendAhead is how many bytes of a streamed reply may be queued before Send blocks.
const sendAhead = 128 << 10

// Send streams replies while a batch is running: after those sent or queued earlier, and before those in Out. It blocks
// until at most sendAhead bytes are queued, so a reply of any length needs little memory however slowly the client
// reads. It returns false if the connection is closed. Send takes ownership of b, and may reuse a buffer smaller than a
// megabyte for other replies.
func (s *Session) Send(b []byte) bool {
	c := s.conn
	if c == nil {
		s.Out.Buf = append(s.Out.Buf, b...)
		return true
	}
	select {
	case <-c.writable:
	default:
	}
	if (len(b) == 0 && c.early.Load() == nil && c.queued.Load() <= sendAhead) || c.lost.Load() {
		return !c.lost.Load()
	}
	c.sending.Store(true)
	if len(b) > 0 {
		c.queueEarly(b)
	}
	c.driver.flushEarly()
	<-c.writable
	c.sending.Store(false)
	return !c.lost.Load()
}

// Queue appends b to the replies in Out without copying it, and takes ownership of b. It is sent by the end of the
// batch.
func (s *Session) Queue(b []byte) {
	c := s.conn
	if c == nil {
		s.Out.Buf = append(s.Out.Buf, b...)
		return
	}
	if len(s.Out.Buf) > 0 {
		c.queueEarly(s.Out.Buf)
		s.Out.Buf = nil
	}
	if len(b) > 0 {
		c.queueEarly(b)
	}
}

// Unread returns the approximate number of reply bytes that are not yet written to the socket. Send(nil) waits for the
// queued part to drain.
func (s *Session) Unread() int64 {
	if s.conn == nil {
		return 0
	}
	return s.buffered() + s.conn.queued.Load()
}

// buffered returns the number of reply bytes that have not been passed to the driver yet.
func (s *Session) buffered() int64 {
	n := int64(len(s.Out.Buf))
	if early := s.conn.early.Load(); early != nil {
		for _, b := range *early {
			n += int64(len(b))
		}
	}
	return n
}

// queueEarly appends b to c.early.
func (c *conn) queueEarly(b []byte) {
	for {
		before := c.early.Load()
		all := [][]byte{b}
		if before != nil {
			all = append((*before)[:len(*before):len(*before)], b)
		}
		if c.early.CompareAndSwap(before, &all) {
			return
		}
	}
}

// signalProgress wakes Send if the output has drained enough. The driver calls it after every write.
func (c *conn) signalProgress() {
	if c.sending.Load() && c.out.unsent <= sendAhead && c.early.Load() == nil {
		c.wakeSender()
	}
}

// markLost records that nothing more can be sent, and wakes Send.
func (c *conn) markLost() {
	c.lost.Store(true)
	c.wakeSender()
}

func (c *conn) wakeSender() {
	select {
	case c.writable <- struct{}{}:
	default:
	}
}
