package frontend

import "bytes"

// What is pushed to a connection with a goroutine is sent by the second one, which writes. The first waits for the client to say something.

// tell is link's.
func (t *talk) tell() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pushLater()
}

// setBusy says whether a batch runs.
func (t *talk) setBusy(busy bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if busy && t.mayPush() { // it was pushed before the batch came
		if t.addPushes(); !t.writing {
			t.writeLater()
		}
	}
	t.busy = busy
	t.pushLater()
}

// setPassing says whether the replies are being sent to what stands before a command that waits.
func (t *talk) setPassing(passing bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.passing = passing
	t.pushLater()
}

// pushLater has the second goroutine send what is pushed, when that may be. mu is held.
func (t *talk) pushLater() {
	if !t.writing && t.mayPush() {
		t.writeLater()
	}
}

// mayPush reports whether something is pushed that may be sent. mu is held.
func (t *talk) mayPush() bool {
	behind := !t.busy || t.waiting.Load() && t.early.Load() == nil && !t.passing
	return t.pushes.some.Load() && behind && !t.direct && !t.ended
}

// addPushes puts what is pushed behind what waits to be written. mu is held.
func (t *talk) addPushes() {
	first, more := t.takePushes(t.busy)
	t.out.add(bytes.Clone(first), 0)
	for _, m := range more.all() {
		t.out.add(bytes.Clone(m), 0)
	}
	more.free()
	t.conn.wrote()
}
