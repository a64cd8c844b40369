package pipeline

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
	"github.com/kindredkv/kindred/resp/command"
)

// Work on keys has deadlines, so less of it is admitted when it is slow. That includes large values.
func TestWindowsOfKeyedWorkShrinkWhenItIsSlow(t *testing.T) {
	h := &command.Handler{}
	h.Settings = func() *command.Settings { return &command.Settings{MaxInFlight: 64} }
	for c := range classes {
		synctest.Test(t, func(t *testing.T) {
			window, tickets := newWindows(h)[c], make([]throttle.Ticket, 1000)
			admitted, ended := 0, 0
			for i := range tickets {
				tickets[i].Admitted = func() { admitted++ }
				if window.Enter(&tickets[i], 1) {
					admitted++
				}
			}
			first := admitted
			for range 5 {
				time.Sleep(3 * largeLatency) // the work takes this long
				for until := admitted; ended < until; ended++ {
					tickets[ended].Leave()
				}
			}
			if last := admitted - ended; (last < first) != (c != keyless && c != remote) {
				t.Errorf("class %d has %d in flight at first, and then %d", c, first, last)
			}
		})
	}
}
