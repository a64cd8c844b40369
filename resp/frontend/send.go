package frontend

// sendAhead is how much of a reply that is sent in pages may wait for the client.
const sendAhead = 128 << 10

// Send sends replies while a batch runs, behind those that were sent before and ahead of those in Out. It waits until the client
// has taken nearly all that was sent, so that a reply of any length takes little memory however slowly it is read. It reports
// false when the connection is gone. It takes b over: less than a megabyte may be used again for other replies.
func (s *Session) Send(b []byte) bool {
	c := s.conn
	if c == nil {
		s.Out.Buf = append(s.Out.Buf, b...)
		return true
	}
	select {
	case <-c.room:
	default:
	}
	if len(b) == 0 && c.early.Load() == nil && c.queued.Load() <= sendAhead || c.lost.Load() {
		return !c.lost.Load()
	}
	c.sending.Store(true)
	if len(b) > 0 {
		c.hand(b)
	}
	c.link.pass()
	<-c.room
	c.sending.Store(false)
	return !c.lost.Load()
}

// Queue puts b behind the replies in Out, for the end of the batch, and takes it over. Long replies are not copied that way.
func (s *Session) Queue(b []byte) {
	c := s.conn
	if c == nil {
		s.Out.Buf = append(s.Out.Buf, b...)
		return
	}
	if len(s.Out.Buf) > 0 {
		c.hand(s.Out.Buf)
		s.Out.Buf = nil
	}
	if len(b) > 0 {
		c.hand(b)
	}
}

// Unread is about how many bytes of replies the client has yet to take. Send, with none more, waits until they are few.
func (s *Session) Unread() int64 {
	if s.conn == nil {
		return 0
	}
	return s.made() + s.conn.queued.Load()
}

// made is how many bytes of replies the driver has yet to see.
func (s *Session) made() int64 {
	n := int64(len(s.Out.Buf))
	if early := s.conn.early.Load(); early != nil {
		for _, b := range *early {
			n += int64(len(b))
		}
	}
	return n
}

// hand gives the driver replies to send early. What was handed over before goes first.
func (c *conn) hand(b []byte) {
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

// took tells Send that the client has taken something. The driver of the connection calls it, after every write.
func (c *conn) took() {
	if c.sending.Load() && c.out.unsent <= sendAhead && c.early.Load() == nil {
		c.wakeSender()
	}
}

// lose tells Send that nothing can be sent any more.
func (c *conn) lose() {
	c.lost.Store(true)
	c.wakeSender()
}

func (c *conn) wakeSender() {
	select {
	case c.room <- struct{}{}:
	default:
	}
}
