package frontend

import (
	"testing"
	"time"
)

func TestPause(t *testing.T) {
	s := NewServer(Options{Handler: newTester(), Limits: DefaultLimits()})
	if s.Paused() != NotPaused || s.AwaitUnpause(t.Context()) != nil {
		t.Fatal("paused at first")
	}
	s.Pause(PauseAll, time.Hour)
	s.Pause(PauseWrites, time.Minute)
	ended := make(chan error)
	go func() { ended <- s.AwaitUnpause(t.Context()) }()
	if s.Paused() != PauseAll {
		t.Error("made weaker")
	}
	s.Unpause()
	if await(t, ended) != nil || s.Paused() != NotPaused {
		t.Error("still paused")
	}
}

func TestAHoldAndAClientsPauseEndSeparately(t *testing.T) {
	s := NewServer(Options{Handler: newTester(), Limits: DefaultLimits()})
	release, pause := s.HoldWrites(), func() { s.Pause(PauseAll, time.Hour) }
	for i, step := range []struct {
		do   func()
		want PauseMode
	}{{pause, PauseAll}, {s.Unpause, PauseWrites}, {pause, PauseAll}, {release, PauseAll}, {s.Unpause, NotPaused}} {
		if step.do(); s.Paused() != step.want {
			t.Errorf("after step %d the mode is %v, want %v", i, s.Paused(), step.want)
		}
	}
}
