package connection

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

const errMonitorInMulti = "ERR MONITOR isn't allowed for DENY BLOCKING client"

// monitors is the set of this node's clients that have sent MONITOR. Their lines come from the monitor feed of package
// feed, which covers all nodes.
type monitors struct {
	mu  sync.RWMutex // guards the field all; held while lines are pushed
	all []*frontend.Session
}

func MonitorSpec() command.Spec {
	return command.Spec{
		Name: "monitor", Arity: 1, Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
		Group: "server", Since: "1.0.0",
		Summary: "Shows the commands that the nodes run, as they run them.", Quick: monitorNow, MayWait: monitorWait,
	}
}

// monitorNow starts MONITOR. It returns false without replying if peers have yet to start streaming their commands.
func monitorNow(r *command.Request) bool {
	s := r.Session
	switch {
	case r.Queued:
		r.Fail(errMonitorInMulti)
		return true
	case s.Monitor:
		return true // Redis does not reply to a second MONITOR either
	}
	Of(r.Handler).monitors.change(Of(r.Handler),
		func(all []*frontend.Session) []*frontend.Session { return append(all, s) })
	s.SetMonitor(true)
	if !r.Handler.Cluster.Monitor().Ready(nil) {
		return false
	}
	r.OK()
	return true
}

// monitorWait waits until peers stream their commands, then replies.
func monitorWait(r *command.Request) {
	ready := make(chan struct{})
	if !r.Handler.Cluster.Monitor().Ready(func() { close(ready) }) {
		<-ready
	}
	r.OK()
}

// endMonitor takes a client out of MONITOR mode.
func (h *Sessions) endMonitor(s *frontend.Session) {
	if !s.Monitor {
		return
	}
	h.monitors.change(h, func(all []*frontend.Session) []*frontend.Session {
		return slices.DeleteFunc(all, func(other *frontend.Session) bool { return other == s })
	})
	s.SetMonitor(false)
}

// change updates the set of monitoring clients. Clients on port see the commands of all nodes; clients on cluster-port
// see only this node's.
func (m *monitors) change(h *Sessions, how func([]*frontend.Session) []*frontend.Session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = how(m.all)
	h.Cluster.Monitor().Follow(len(m.all) > 0, slices.ContainsFunc(m.all, seesAll))
}

func seesAll(s *frontend.Session) bool { return s.Persona == frontend.Single }

// Monitored pushes lines to the monitoring clients. here is true if the commands ran on this node.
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
