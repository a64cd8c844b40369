package frontend

import "bytes"

// Push messages for a goroutineConn are sent by the writer goroutine, because the serving goroutine is blocked in a
// read.

// notifyPush implements driver.
func (t *goroutineConn) notifyPush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pushLater()
}

// setBusy records whether a batch is running.
func (t *goroutineConn) setBusy(busy bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if busy && t.mayPush() { // these pushes precede the batch
		t.addPushes()
		if !t.writing {
			t.writeLater()
		}
	}
	t.busy = busy
	t.pushLater()
}

// setFlushing records whether the replies before a blocked command are being sent.
func (t *goroutineConn) setFlushing(flushing bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.flushing = flushing
	t.pushLater()
}

// pushLater starts the writer goroutine if push messages can be sent. t.mu must be held.
func (t *goroutineConn) pushLater() {
	if !t.writing && t.mayPush() {
		t.writeLater()
	}
}

// mayPush reports whether push messages are queued and may be sent now. t.mu must be held.
func (t *goroutineConn) mayPush() bool {
	ordered := !t.busy || (t.blocked.Load() && t.early.Load() == nil && !t.flushing)
	return t.pushes.pending.Load() && ordered && !t.direct && !t.ended
}

// addPushes moves the push messages to the end of the output queue. t.mu must be held.
func (t *goroutineConn) addPushes() {
	first, more := t.takePushes(t.busy)
	t.out.add(bytes.Clone(first), 0)
	for _, m := range more.all() {
		t.out.add(bytes.Clone(m), 0)
	}
	more.free()
	t.conn.outputChanged()
}
