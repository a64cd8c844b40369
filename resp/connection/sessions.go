package connection

import (
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Sessions holds the client state that a node keeps between commands. It is safe for concurrent use.
type Sessions struct {
	*command.Handler
	Caches   caches
	monitors monitors
}

// New creates a Sessions and attaches it to h.
func New(h *command.Handler) *Sessions {
	s := &Sessions{Handler: h, Caches: caches{own: newAuthors()}}
	h.Tracker = s
	return s
}

// Of returns the Sessions that New attached to h.
func Of(h *command.Handler) *Sessions { return h.Tracker.(*Sessions) }

// EndSession ends a client's subscriptions, tracking, monitoring and script debugging.
func (h *Sessions) EndSession(s *frontend.Session) {
	h.unsubscribeAll(s)
	h.endTracking(s)
	h.endMonitor(s)
	s.EndDebugging()
}
