package frontend

import "sync/atomic"

// Stats holds a server's statistics, most of which appear in INFO.
type Stats struct {
	// ConnectedClients and MaxClients are the current and maximum number of connections.
	ConnectedClients, MaxClients int64
	// Subscribers counts clients with subscriptions, Watchers clients that WATCH keys, and WatchedKeys those keys.
	Subscribers, Watchers, WatchedKeys int64
	// ConnectionsReceived counts accepted connections, ConnectionsRejected those beyond MaxClients or refused by
	// protected mode.
	ConnectionsReceived, ConnectionsRejected int64
	// NetInput and NetOutput are bytes; Reads and Writes the system calls that moved them.
	NetInput, NetOutput, Reads, Writes int64
	// These count the connections closed by the query buffer limit, the output buffer limit, the total memory limit and
	// the idle timeout.
	QueryLimitCuts, OutputLimitCuts, Evicted, TimedOut int64
	// ProtocolErrors counts connections closed for a protocol error.
	ProtocolErrors int64
	// Suspended is the number of connections whose batch is finishing asynchronously.
	Suspended int64
	// Blocked is the number of connections whose batch is blocked on other clients.
	Blocked int64
	// Memory is the current size of all input and output buffers.
	Memory int64
	// MaxInput and MaxOutput are the largest input and unread output of any connection at the last sweep.
	MaxInput, MaxOutput int64
}

// counters holds a driver's I/O counts. Each event loop has its own, to avoid contention.
type counters struct {
	netInput, netOutput, reads, writes atomic.Int64
	_                                  [64]byte
}

// totals is a connection's traffic, for CLIENT LIST.
type totals struct{ netInput, netOutput, commands atomic.Int64 }

func (c *conn) countReads(calls, n int) {
	c.ioCounters.reads.Add(int64(calls))
	c.ioCounters.netInput.Add(int64(n))
	c.total.netInput.Add(int64(n))
}

func (c *conn) countWrite(n int) {
	c.ioCounters.writes.Add(1)
	c.ioCounters.netOutput.Add(int64(n))
	c.total.netOutput.Add(int64(n))
}

func (c *counters) addTo(st *Stats) {
	st.NetInput += c.netInput.Load()
	st.NetOutput += c.netOutput.Load()
	st.Reads += c.reads.Load()
	st.Writes += c.writes.Load()
}

func (c *counters) reset() {
	c.netInput.Store(0)
	c.netOutput.Store(0)
	c.reads.Store(0)
	c.writes.Store(0)
}

// interests is what one session adds to the statistics.
type interests struct{ subscriptions, watched int }

func (s *Session) interests() interests { return interests{s.Subscriptions(), len(s.Watched)} }

func (s *Server) countInterests(before, now interests) {
	s.subscribers.Add(int64(min(now.subscriptions, 1) - min(before.subscriptions, 1)))
	s.watchers.Add(int64(min(now.watched, 1) - min(before.watched, 1)))
	s.watchedKeys.Add(int64(now.watched - before.watched))
}

// Stats returns the current statistics. It visits no connection, because many clients send INFO when they connect.
func (s *Server) Stats() Stats {
	s.mu.Lock()
	connected := len(s.conns)
	s.mu.Unlock()
	st := Stats{
		ConnectedClients: int64(connected), MaxClients: int64(s.limits.Load().MaxClients),
		ConnectionsReceived: s.received.Load(), ConnectionsRejected: s.rejected.Load(),
		QueryLimitCuts: s.queryLimitKills.Load(), OutputLimitCuts: s.outputLimitKills.Load(), Evicted: s.evicted.Load(),
		TimedOut: s.timedOut.Load(), ProtocolErrors: s.protocolErrors.Load(), Suspended: s.suspended.Load(),
		Blocked: s.blocked.Load(), Memory: s.memory.Load(), MaxInput: s.maxInput.Load(), MaxOutput: s.maxOutput.Load(),
		Subscribers: s.subscribers.Load(), Watchers: s.watchers.Load(), WatchedKeys: s.watchedKeys.Load(),
	}
	for _, c := range s.counters() {
		c.addTo(&st)
	}
	return st
}

// ResetStats sets the counts to 0, as CONFIG RESETSTAT does.
func (s *Server) ResetStats() {
	for _, n := range []*atomic.Int64{
		&s.received, &s.rejected, &s.queryLimitKills, &s.outputLimitKills, &s.evicted, &s.timedOut, &s.protocolErrors,
	} {
		n.Store(0)
	}
	for _, c := range s.counters() {
		c.reset()
	}
}

// counters returns the counters of all drivers.
func (s *Server) counters() []*counters {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]*counters{&s.ioCounters}, s.loops.counters()...)
}
