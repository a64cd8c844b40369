package frontend

import "bytes"

// manyTasks is from how many tasks on the loop is woken for them rather than helped: a helper has something else to do.
const manyTasks = 16

// attend has tasks performed that were posted between BeginPushes and EndPushes. Their posters looked at Server.pushing with mu held, so
// either it has helped itself or the task is found here.
func (s *Server) attend() {
	set := s.driven.Load()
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
				l.rouse()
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

// tell is link's.
func (s *sock) tell() { s.loop.post(task{s, actPush}) }

// push sends what was pushed, unless a batch runs that does not wait: then it follows that.
func (l *loop) push(s *sock) {
	runs := s.suspended.Load()
	if s.closed || s.closing || runs && !s.waiting.Load() {
		return
	}
	s.sendEarly() // what stands before the command that waits
	s.sendPushes(runs)
	l.closeIfDone(s)
}

// sendPushes sends what was pushed, several messages by one write. See takePushes.
func (s *sock) sendPushes(waits bool) {
	first, more := s.takePushes(waits)
	if more == nil {
		s.sendShared(first)
		return
	}
	defer more.free()
	b := append(s.lendBuffer(), first...)
	for _, m := range more.all() {
		if len(b)+len(m) > keptOut {
			s.sendShared(b)
			b = b[:0]
		}
		if len(m) > keptOut {
			s.sendShared(m)
			continue
		}
		b = append(b, m...)
	}
	s.sendShared(b)
	s.takeBuffer(b[:0])
}

// sendShared writes bytes that others have, too: what the socket does not take is copied.
func (s *sock) sendShared(b []byte) {
	if len(b) == 0 || s.closed || s.broken || s.doomed.Load() {
		return
	}
	if s.reply != nil {
		if len(s.reply)+len(b) <= keptOut {
			// One write for both: a client that has its OK finds what it is to forget behind it, and not a moment later.
			s.reply = append(s.reply, b...)
			return
		}
		s.sendReply()
	}
	if sent := s.writeSome(b); sent < len(b) && !s.broken {
		s.out.add(bytes.Clone(b[sent:]), 0)
		s.wrote()
	}
}
