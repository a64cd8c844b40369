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

// pause is the state of CLIENT PAUSE.
type pause struct {
	mu    sync.Mutex // guards the fields below
	mode  PauseMode
	until time.Time
	ended chan struct{} // closed when the pause is over
	timer *time.Timer
}

// Pause holds commands back for d. It never weakens or shortens a pause that is already in force.
func (s *Server) Pause(mode PauseMode, d time.Duration) {
	p := &s.pause
	p.mu.Lock()
	defer p.mu.Unlock()
	until := time.Now().Add(d)
	if p.mode == NotPaused {
		p.ended = make(chan struct{})
	}
	p.mode = max(p.mode, mode)
	if until.After(p.until) {
		p.until = until
	}
	if p.timer != nil {
		p.timer.Stop()
	}
	p.timer = time.AfterFunc(time.Until(p.until), s.expirePause)
	s.paused.Store(uint32(p.mode))
}

// Unpause ends a pause.
func (s *Server) Unpause() {
	p := &s.pause
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end(s)
}

// Paused returns the current pause mode. It is cheap enough to call before every command.
func (s *Server) Paused() PauseMode { return PauseMode(s.paused.Load()) }

// AwaitUnpause blocks until the current pause ends, if there is one. After an error the caller must drop its command:
// a write during Shutdown would be acknowledged after the replicas have caught up.
func (s *Server) AwaitUnpause(ctx context.Context) error {
	p := &s.pause
	p.mu.Lock()
	mode, ended := p.mode, p.ended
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

// expirePause ends the pause, unless it was extended after the timer was set.
func (s *Server) expirePause() {
	p := &s.pause
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.until) {
		p.end(s)
	}
}

func (p *pause) end(s *Server) {
	if p.mode == NotPaused {
		return
	}
	p.timer.Stop()
	p.timer, p.mode, p.until = nil, NotPaused, time.Time{}
	s.paused.Store(uint32(NotPaused))
	close(p.ended)
}
