package frontend

// EndDebugging ends what SCRIPT DEBUG has begun.
func (s *Session) EndDebugging() {
	if d, ok := s.Debugger.(interface{ Close() }); ok {
		d.Close()
	}
	s.Debugger = nil
}
