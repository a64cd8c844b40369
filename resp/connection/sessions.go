package connection

import (
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Sessions is what a node keeps of its clients between their commands. Its methods may be called from any goroutine.
type Sessions struct {
	*command.Handler
	Caches   caches
	monitors monitors
}

// New gives a handler its sessions.
func New(h *command.Handler) *Sessions {
	s := &Sessions{Handler: h, Caches: caches{own: newAuthors()}}
	h.Tracker = s
	return s
}

// Of returns what New has given to a handler.
func Of(h *command.Handler) *Sessions { return h.Tracker.(*Sessions) }

// EndSession ends all that a client has begun and that outlasts a command.
func (h *Sessions) EndSession(s *frontend.Session) {
	h.unsubscribeAll(s)
	h.endTracking(s)
	h.endMonitor(s)
	s.EndDebugging()
}
