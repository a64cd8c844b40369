package frontend

import (
	"context"
	"sync"
	"time"
)

// PauseMode says which commands a pause holds back.
type PauseMode uint8

const (
	// NotPaused holds nothing back.
	NotPaused PauseMode = iota
	// PauseWrites holds back commands that may write.
	PauseWrites
	// PauseAll holds back all commands.
	PauseAll
)

// String returns the name of the mode in Valkey's INFO.
func (m PauseMode) String() string {
	return [...]string{NotPaused: "none", PauseWrites: "write", PauseAll: "all"}[m]
}

// pause combines the pause of CLIENT PAUSE with those that the node holds itself.
type pause struct {
	mu    sync.Mutex // guards the fields below
	mode  PauseMode  // of CLIENT PAUSE
	until time.Time
	timer *time.Timer
	holds int           // see HoldWrites
	ended chan struct{} // closed when nothing is paused any more
}

// changePause applies a change, and puts the result into effect.
func (s *Server) changePause(change func(*pause)) {
	p := &s.pause
	p.mu.Lock()
	defer p.mu.Unlock()
	change(p)
	if p.timer != nil {
		p.timer.Stop()
	}
	if left := time.Until(p.until); left > 0 {
		p.timer = time.AfterFunc(left, func() { s.changePause(func(*pause) {}) })
	} else {
		p.mode = NotPaused
	}
	mode := p.mode
	if p.holds > 0 {
		mode = max(mode, PauseWrites)
	}
	switch before := PauseMode(s.paused.Swap(uint32(mode))); {
	case before == NotPaused && mode != NotPaused:
		p.ended = make(chan struct{})
	case before != NotPaused && mode == NotPaused:
		close(p.ended)
	}
}

// Pause holds commands back for d. It never weakens or shortens a pause that is already in force.
func (s *Server) Pause(mode PauseMode, d time.Duration) {
	s.changePause(func(p *pause) {
		p.mode = max(p.mode, mode)
		if until := time.Now().Add(d); until.After(p.until) {
			p.until = until
		}
	})
}

// Unpause undoes Pause.
func (s *Server) Unpause() { s.changePause(func(p *pause) { p.until = time.Time{} }) }

// HoldWrites pauses writes until release is called, whatever clients do.
func (s *Server) HoldWrites() (release func()) {
	s.changePause(func(p *pause) { p.holds++ })
	return sync.OnceFunc(func() { s.changePause(func(p *pause) { p.holds-- }) })
}

// Paused returns the current pause mode. It is cheap enough to call before every command.
func (s *Server) Paused() PauseMode { return PauseMode(s.paused.Load()) }

// AwaitUnpause blocks until the current pause ends, if there is one. After an error the caller must drop its command:
// a write during Shutdown would be acknowledged after the replicas have caught up.
func (s *Server) AwaitUnpause(ctx context.Context) error {
	p := &s.pause
	p.mu.Lock()
	mode, ended := s.Paused(), p.ended
	p.mu.Unlock()
	if mode == NotPaused {
		return nil
	}
	select {
	case <-ended:
		return nil
	case <-s.stopping:
		return ErrServerClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}
