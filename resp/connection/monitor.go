package connection

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

const errMonitorInMulti = "ERR MONITOR isn't allowed for DENY BLOCKING client"

// monitors are the clients of this node that have sent MONITOR. The commands that they are told of come from package
// monitor, which knows those of all nodes.
type monitors struct {
	mu  sync.RWMutex // guards all. It is held while lines are pushed.
	all []*frontend.Session
}

func MonitorSpec() command.Spec {
	return command.Spec{
		Name: "monitor", Arity: 1, Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
		Group: "server", Since: "1.0.0",
		Summary: "Shows the commands that the nodes run, as they run them.", Quick: monitorNow, MayWait: monitorSoon,
	}
}

// monitorNow begins MONITOR, and replies unless other nodes have yet to tell of their commands.
func monitorNow(r *command.Request) bool {
	s := r.Session
	switch {
	case r.Queued:
		r.Fail(errMonitorInMulti)
		return true
	case s.Monitor:
		return true // which has no reply in Redis either
	}
	Of(r.Handler).monitors.change(Of(r.Handler),
		func(all []*frontend.Session) []*frontend.Session { return append(all, s) })
	s.Monitors(true)
	if !r.Handler.Cluster.Monitor().Settled(nil) {
		return false
	}
	r.OK()
	return true
}

// monitorSoon waits for that.
func monitorSoon(r *command.Request) {
	settled := make(chan struct{})
	if !r.Handler.Cluster.Monitor().Settled(func() { close(settled) }) {
		<-settled
	}
	r.OK()
}

// endMonitor ends what MONITOR has begun.
func (h *Sessions) endMonitor(s *frontend.Session) {
	if !s.Monitor {
		return
	}
	h.monitors.change(h, func(all []*frontend.Session) []*frontend.Session {
		return slices.DeleteFunc(all, func(other *frontend.Session) bool { return other == s })
	})
	s.Monitors(false)
}

// change changes which clients monitor. Clients of the port that is one big Redis see the commands of all nodes, those
// of the other port the commands of this one.
func (m *monitors) change(h *Sessions, how func([]*frontend.Session) []*frontend.Session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = how(m.all)
	h.Cluster.Monitor().Follow(len(m.all) > 0, slices.ContainsFunc(m.all, seesAll))
}

func seesAll(s *frontend.Session) bool { return s.Persona == frontend.Single }

// Monitored gives lines to the clients that monitor. here says that they are of commands of this node.
func (h *Sessions) Monitored(lines []byte, here bool) {
	h.Clients.BeginPushes()
	defer h.Clients.EndPushes()
	h.monitors.mu.RLock()
	defer h.monitors.mu.RUnlock()
	for _, s := range h.monitors.all {
		if here || seesAll(s) {
			s.Push(lines)
		}
	}
}
