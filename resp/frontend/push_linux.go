package frontend

import "bytes"

// manyTasks is the number of tasks at which the loop is woken to run them. Fewer are run inline; more would keep the
// caller from its own work.
const manyTasks = 16

// runDeferredTasks runs the tasks posted between BeginPushes and EndPushes. post reads Server.pushing under loop.mu, so
// either the poster ran its task or the task is found here.
func (s *Server) runDeferredTasks() {
	set := s.activeLoops.Load()
	if set == nil {
		return
	}
	for _, l := range set.all {
		l.mu.Lock()
		idle := l.asleep && len(l.tasks) > 0
		many := len(l.tasks) >= manyTasks
		if idle {
			l.asleep = false
			if many {
				l.wakeUp()
			} else {
				l.helped = true
			}
		}
		l.mu.Unlock()
		if idle && !many {
			l.help()
		}
	}
}

// notifyPush implements driver.
func (s *loopConn) notifyPush() { s.loop.post(task{s, actPush}) }

// push sends the queued push messages. If a batch is running and not blocked, they are sent after it instead.
func (l *loop) push(s *loopConn) {
	runs := s.suspended.Load()
	if s.closed || s.closing || (runs && !s.blocked.Load()) {
		return
	}
	s.sendEarly() // replies to the commands before the blocked one
	s.sendPushes(runs)
	l.closeIfDone(s)
}

// sendPushes sends the queued push messages, coalescing them into few writes. See takePushes for ifBlocked.
func (s *loopConn) sendPushes(ifBlocked bool) {
	first, more := s.takePushes(ifBlocked)
	if more == nil {
		s.sendShared(first)
		return
	}
	defer more.free()
	b := append(s.getBuffer(), first...)
	for _, m := range more.all() {
		if len(b)+len(m) > maxPooledReply {
			s.sendShared(b)
			b = b[:0]
		}
		if len(m) > maxPooledReply {
			s.sendShared(m)
			continue
		}
		b = append(b, m...)
	}
	s.sendShared(b)
	s.putBuffer(b[:0])
}

// sendShared writes b without taking ownership: whatever the socket does not accept is copied.
func (s *loopConn) sendShared(b []byte) {
	if len(b) == 0 || s.closed || s.broken || s.killed.Load() {
		return
	}
	if s.reply != nil {
		if len(s.reply)+len(b) <= maxPooledReply {
			// Use one write, so that a client that sees its OK also sees the invalidation that follows it.
			s.reply = append(s.reply, b...)
			return
		}
		s.sendReply()
	}
	if sent := s.writeSome(b); sent < len(b) && !s.broken {
		s.out.add(bytes.Clone(b[sent:]), 0)
		s.outputChanged()
	}
}
