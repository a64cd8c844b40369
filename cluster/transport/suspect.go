package transport

import "time"

// Heartbeats take seconds to detect a peer that is paused or partitioned. A call that waits longer than usual triggers
// an earlier check: Suspect records how long the peer has been unresponsive with calls waiting, so that later callers
// can prefer other peers. Any reply clears the suspicion. A heartbeat only causes a probe, because a peer that cannot
// receive, or waits for its disk, still sends heartbeats.

// slowDeviations is how many mean deviations above the mean make a response slower than nearly all others.
const slowDeviations = 4

// Late returns the latency that nearly all of the peer's responses stay below, or 0 if it is unknown.
func (t *Transport) Late(id string) time.Duration {
	p := (*t.peers.Load())[id]
	if p == nil {
		return 0
	}
	return p.latency() + slowDeviations*time.Duration(p.deviation.Load())
}

// Suspect marks the peer as unresponsive if it has not replied to any call for the given time, and a call has waited
// that long.
func (t *Transport) Suspect(id string, after time.Duration) {
	if p := (*t.peers.Load())[id]; p != nil {
		if conn := p.conn.Load(); conn != nil {
			conn.suspect(after)
		}
	}
}

func (o *outgoing) suspect(after time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.clock.micros()
	if now-o.lastReply < after.Microseconds() {
		return // without looking at every call
	}
	oldest, waiting := o.calls.oldest()
	if silence := now - max(oldest, o.lastReply); waiting && silence >= after.Microseconds() {
		before := o.silence.Swap(max(1, silence))
		o.checkRoute()
		if report := o.peer.transport.options.Events.Silent; report != nil {
			report(time.Duration(before)*time.Microsecond, time.Duration(silence)*time.Microsecond)
		}
	}
}

// Probe sends a liveness probe, unless one is in flight. A peer whose other responses are waiting on third nodes is
// then not mistaken for unresponsive.
func (t *Transport) Probe(id string) {
	if p := (*t.peers.Load())[id]; p != nil {
		p.probe()
	}
}

func (p *peer) probe() {
	if p.probing.CompareAndSwap(false, true) {
		p.call(p.transport.options.ProbeKind, 0, nil, nil, 0, func(Reply) { p.probing.Store(false) })
	}
}

// oldest returns the start time of the oldest call in flight, or false if there is none.
func (t *callTable) oldest() (start int64, waiting bool) {
	for i := range t.slots {
		if c := &t.slots[i]; c.done != nil && (!waiting || c.start < start) {
			start, waiting = c.start, true
		}
	}
	return start, waiting
}

// Reach reports whether there is an authenticated connection to the peer, and how long it had been unresponsive when
// last suspected, or 0 if it has responded since. It costs a map lookup.
func (t *Transport) Reach(id string) (up bool, silence time.Duration) {
	p := (*t.peers.Load())[id]
	if p == nil {
		return false, 0
	}
	conn := p.conn.Load()
	if conn == nil {
		return false, 0
	}
	return true, time.Duration(conn.silence.Load()) * time.Microsecond
}

// StableFor returns for how long no peer has connected or disconnected.
func (t *Transport) StableFor() time.Duration {
	return time.Since(t.begun) - time.Duration(t.lastChange.Load())
}

// DownFor returns for how long a peer has been disconnected, or this node has run if it has never been connected.
func (t *Transport) DownFor(id string) (lasted time.Duration, down bool) {
	p := (*t.peers.Load())[id]
	if p == nil || p.conn.Load() != nil {
		return 0, false
	}
	return time.Since(t.begun) - time.Duration(p.changed.Load()), true
}

// progressWindow is how recently a part must have been sent for a message to count as making progress.
const progressWindow = 500 * time.Millisecond

// Sending reports whether a long request to the peer is making progress. Meanwhile a caller that waits for the reply to
// a long request should not treat the peer as slow.
func (t *Transport) Sending(id string) bool {
	p := (*t.peers.Load())[id]
	if p == nil {
		return false
	}
	conn := p.conn.Load()
	if conn == nil {
		return false
	}
	conn.mu.Lock()
	defer conn.mu.Unlock()
	return len(conn.long.all) > 0 && conn.clock.micros()-conn.long.last < progressWindow.Microseconds()
}
