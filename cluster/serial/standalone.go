package serial

import "github.com/kindredkv/kindred/cluster/coordinator"

// Standalone runs serial work on a node without peers, whose store orders it without any register. It calls run, which
// is like Coordinator.Execute, syncs the store, and calls done from another goroutine. If there are peers by then, it
// calls withPeers instead of both.
//
// No register is in use meanwhile: those that a larger cluster has left become idle first, and if a node joins, this
// one does not lead until run has ended.
func (s *Service) Standalone(run func(done func()) bool, done func(error), withPeers func()) {
	started := s.Store.Standalone() && s.start(func() {
		s.reopenIfStandalone() // a store becomes standalone without an Update when its journal ends
		for s.Store.Standalone() && (!s.idle() || s.Draining(s.view.Load().table)) && !s.stopping() {
			s.Peers.Sleep(s.tick())
		}
		if ran, err := s.runDirectly(run); ran {
			done(err)
		} else {
			withPeers()
		}
	})
	if !started {
		withPeers()
	}
}

func (s *Service) runDirectly(run func(done func()) bool) (ran bool, err error) {
	s.direct.Add(1)
	defer s.direct.Add(-1)
	if !s.Store.Standalone() || s.stopping() {
		return false, nil
	}
	ended := make(chan struct{})
	if finished := run(func() { close(ended) }); !finished {
		<-ended
	}
	if err := s.Store.Sync(); err != nil {
		return true, coordinator.ErrIndeterminate
	}
	return true, nil
}
