package command

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/kindredkv/kindred/resp/frontend"
)

const (
	errMonitors       = "ERR a client that has sent MONITOR can't use keys, scripts or PUBLISH. RESET ends MONITOR."
	errMonitorInMulti = "ERR MONITOR isn't allowed for DENY BLOCKING client"
)

// monitors are the clients of this node that have sent MONITOR. The commands that they are told of come from package monitor, which knows those of all nodes.
type monitors struct {
	mu  sync.RWMutex // guards all. It is held while lines are pushed.
	all []*frontend.Session
}

func MonitorSpec() Spec {
	return Spec{
		Name: "monitor", Arity: 1, Flags: Admin | NoScript | Loading | Stale, Group: "server", Since: "1.0.0",
		Summary: "Shows the commands that the nodes run, as they run them.", Quick: monitorNow, MayWait: monitorSoon,
	}
}

// monitorNow begins MONITOR, and replies unless other nodes have yet to tell of their commands.
func monitorNow(r *Request) bool {
	s := r.Session
	switch {
	case r.queued:
		r.Fail(errMonitorInMulti)
		return true
	case s.Monitor:
		return true // which has no reply in Redis either
	}
	r.Handler.monitors.change(r.Handler, func(all []*frontend.Session) []*frontend.Session { return append(all, s) })
	s.Monitors(true)
	if !r.Handler.Cluster.Monitor().Settled(nil) {
		return false
	}
	r.OK()
	return true
}

// monitorSoon waits for that.
func monitorSoon(r *Request) {
	settled := make(chan struct{})
	if !r.Handler.Cluster.Monitor().Settled(func() { close(settled) }) {
		<-settled
	}
	r.OK()
}

// endMonitor ends what MONITOR has begun.
func (h *Handler) endMonitor(s *frontend.Session) {
	if !s.Monitor {
		return
	}
	h.monitors.change(h, func(all []*frontend.Session) []*frontend.Session {
		return slices.DeleteFunc(all, func(other *frontend.Session) bool { return other == s })
	})
	s.Monitors(false)
}

// change changes which clients monitor. Clients of the port that is one big Redis see the commands of all nodes, those of the other port the commands of this one.
func (m *monitors) change(h *Handler, how func([]*frontend.Session) []*frontend.Session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = how(m.all)
	h.Cluster.Monitor().Follow(len(m.all) > 0, slices.ContainsFunc(m.all, seesAll))
}

func seesAll(s *frontend.Session) bool { return s.Persona == frontend.Single }

// Monitored gives lines to the clients that monitor. here says that they are of commands of this node.
func (h *Handler) Monitored(lines []byte, here bool) {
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

// barredFromMonitor reports whether a client that monitors may not use a command.
func (s *Spec) barredFromMonitor() bool {
	return s.Flags&(WriteFlag|ReadOnly|SkipMonitor) != 0 || s.Name == "publish" || s.Name == "spublish"
}

// hidden reports whether MONITOR does not show a command here: it is for administrators, or shown elsewhere.
func (s *Spec) hidden(args [][]byte) bool {
	return s.Flags&(Admin|SkipMonitor) != 0 || s.Inner != nil && slices.ContainsFunc(args, func(arg []byte) bool { return string(arg) == "--" })
}

// show tells clients that monitor of a command that a client has sent.
func (h *Handler) show(s *frontend.Session, spec *Spec, args [][]byte) {
	if m := h.Cluster.Monitor(); m.Wanted() && !spec.hidden(args) {
		m.Tell(h.monitorLine(s.DB, shownAddress(s), args))
	}
}

// show has clients that monitor told of a command of the step, when this has taken effect.
func (s *Step) show(from string, args [][]byte) {
	m := s.h.Cluster.Monitor()
	if !m.Wanted() {
		return
	}
	line := s.h.monitorLine(s.session.DB, from, args)
	s.footprint.other += commandOverhead + len(line)
	s.after = append(s.after, func() { m.Tell(line) })
}

// showSent is show for a command that the client has sent itself.
func (s *Step) showSent(spec *Spec, args [][]byte) {
	if !spec.hidden(args) {
		s.show(shownAddress(s.session), args)
	}
}

// shownAddress is a client's address as MONITOR shows it.
func shownAddress(s *frontend.Session) string {
	if strings.HasPrefix(s.RemoteAddr, "/") {
		return "unix:" + strings.TrimSuffix(s.RemoteAddr, ":0")
	}
	return s.RemoteAddr
}

const (
	// LongestShown is how much of an argument MONITOR shows, and longestLine about how much of a command.
	LongestShown = 64 << 10
	LongestLine  = 1 << 20
)

// monitorLine is a command as redis-cli expects it from MONITOR, without passwords.
func (h *Handler) monitorLine(db uint8, from string, args [][]byte) []byte {
	now := h.Now()
	line := fmt.Appendf(make([]byte, 0, 128), "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, from)
	hide := h.table.secrets(args)
	for i, arg := range args {
		if len(line) > LongestLine {
			line = fmt.Appendf(line, ` "... (%d more arguments)"`, len(args)-i)
			break
		}
		line = append(line, ' ', '"')
		if hide != nil && hide(i) {
			line = append(line, "(redacted)"...)
		} else {
			line = appendShown(line, arg[:min(len(arg), LongestShown)])
		}
		if more := len(arg) - LongestShown; more > 0 {
			line = fmt.Appendf(line, "... (%d more bytes)", more)
		}
		line = append(line, '"')
	}
	return append(line, '\r', '\n')
}

// appendShown appends text as Redis shows it between quotation marks.
func appendShown(b, text []byte) []byte {
	const hex = "0123456789abcdef"
	for _, c := range text {
		switch {
		case c == '"', c == '\\':
			b = append(b, '\\', c)
		case c >= ' ' && c <= '~':
			b = append(b, c)
		case c >= '\a' && c <= '\r' && c != '\v' && c != '\f':
			b = append(b, '\\', "abtn__r"[c-'\a'])
		default:
			b = append(b, '\\', 'x', hex[c>>4], hex[c&15])
		}
	}
	return b
}
