package serial

import "github.com/kindredkv/kindred/cluster/coordinator"

// Standalone runs serial work on a node without peers, whose store orders it without any register. It calls run, which
// is like Coordinator.Execute, syncs the store, and calls done from another goroutine. If there are peers, it reports
// false instead.
//
// No register is in use meanwhile: those that a larger cluster has left become idle first, and if a node joins, this
// one does not lead until run has ended.
func (s *Service) Standalone(run func(done func()) bool, done func(error)) bool {
	if !s.Store.Standalone() {
		return false
	}
	return s.start(func() {
		for s.Store.Standalone() && s.registers.countBusy() > 0 && !s.stopping() {
			s.Peers.Sleep(s.tick())
		}
		done(s.runDirectly(run))
	})
}

func (s *Service) runDirectly(run func(done func()) bool) error {
	s.direct.Add(1)
	defer s.direct.Add(-1)
	if !s.Store.Standalone() || s.stopping() {
		return errBusy
	}
	ran := make(chan struct{})
	if finished := run(func() { close(ran) }); !finished {
		<-ran
	}
	if err := s.Store.Sync(); err != nil {
		return coordinator.ErrIndeterminate
	}
	return nil
}
