package region

import (
	"fmt"
	"time"
)

// A subscription or a blocked command can outlast the reasons for sending it to a node. So both ends check it again at
// each response.

// waits reports whether a response shows that a request is waiting at a home for messages or elements.
func (r *request) waits(m *response, began time.Time) bool {
	commands := r.Method == methodRunAs || r.Method == methodExecute
	return r.Method == methodSubscribe || (commands && m.Heartbeat && time.Since(began) > silenceLimit)
}

// inMinority reports whether the messages and elements of this region may be going to other nodes only.
func (s *Service) inMinority() bool {
	return s.o.Peers.IsRemoved(s.o.Peers.Self) || !s.majority(s.o.Peers.IsReachable)
}

// recheck returns why the sender must end a request that waits, or nil. It stays at a node in a minority for as long as
// the region has no better one.
func (s *Service) recheck(to member, r *route, m *response, began time.Time) error {
	t := s.topology.Load()
	switch _, linked := t.other(to.id); {
	case !linked || !t.linked():
		return fmt.Errorf("the link to region %s has been removed", to.name)
	case !m.Minority:
	case r.fitAt.Load() > began.UnixNano():
		return errMinority
	default:
		s.probe(to, r)
	}
	return nil
}

// probe looks in the background for a node that is fit for commands, unless all have just declined.
func (s *Service) probe(to member, r *route) {
	if r.insists() || !r.probing.CompareAndSwap(false, true) {
		return
	}
	s.o.Peers.Go(func() {
		defer r.probing.Store(false)
		empty := []request{{Method: methodExecute}}
		err := s.tryNodes(s.o.Peers.Context(), to, empty, func(*response) error { return nil })
		// The fit node may be the one that was in a minority, so its earlier reports get time to arrive.
		if s.o.Peers.Sleep(heartbeat) && err == nil && empty[0].MayDecline {
			r.fitAt.Store(time.Now().UnixNano())
		}
	})
}
