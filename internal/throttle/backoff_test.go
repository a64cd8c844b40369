package throttle

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Backoff{Min: time.Second, Max: 5 * time.Second}
		for _, step := range []struct {
			err     error
			seconds time.Duration
		}{{io.EOF, 1}, {io.EOF, 2}, {io.EOF, 4}, {io.EOF, 5}, {io.EOF, 5}, {nil, 0}, {io.EOF, 1}} {
			pause := b.Record(step.err)
			if pause != step.seconds*time.Second || b.Left() != pause || !errors.Is(b.Err(), step.err) {
				t.Fatalf("%+v: a pause of %s with %v", step, pause, b.Err())
			}
			time.Sleep(pause) // fake time
			if b.Err() != nil {
				t.Fatalf("%+v: %v after the pause", step, b.Err())
			}
		}
		b.Record(io.EOF)
		if b.Reset(); b.Left() != 0 || b.Record(io.EOF) != b.Min {
			t.Errorf("after a reset: %+v", b)
		}
	})
}
