package coordinator

import (
	"errors"
	"testing"
)

// TestWhatWaitsHasAnEnd checks that commands resumed after Close fail, and that their callers are notified.
func TestWhatWaitsHasAnEnd(t *testing.T) {
	for _, closed := range []bool{false, true} {
		var b background
		if closed {
			b.end()
		}
		command, ran, notified := &Command{}, make(chan struct{}), false
		b.resume([]*Command{command}, func() { notified = true }, func() { close(ran) })
		if !closed {
			<-ran
		}
		if notified != closed || errors.Is(command.Err, ErrClosed) != closed {
			t.Errorf("closed %t: notified %t, %v", closed, notified, command.Err)
		}
	}
}
