package transport

import (
	"testing"
	"time"
)

func TestAPauseIsRememberedFromItsEnd(t *testing.T) {
	var d pauseDetector
	for _, step := range []struct{ ran, now, want time.Duration }{
		{0, 9, 0}, {5, 14, 0}, {5, 15, 15}, {16, 20, 15}, {90, 91, 15}, {90, 200, 200},
	} {
		d.ran.Store(int64(step.ran))
		if got := d.resumedAt(step.now, 10); got != step.want {
			t.Errorf("%+v: %d", step, got)
		}
	}
}
