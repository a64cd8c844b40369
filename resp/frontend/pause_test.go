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
