package coordinator

import (
	"sync"
	"testing"
	"time"
)

// A waiter may itself end the takeover, and may need a lock that the caller of end holds.
func TestTakeoverEndsWithinItself(t *testing.T) {
	var over takeover
	var mu sync.Mutex
	end, resumed := over.begin(time.Hour), make(chan struct{}, 2)
	resume := func() {
		mu.Lock()
		defer mu.Unlock()
		end()
		resumed <- struct{}{}
	}
	if !over.wait(resume) {
		t.Fatal("nothing waits")
	}
	go func() {
		mu.Lock()
		defer mu.Unlock()
		end()
	}()
	select {
	case <-resumed:
	case <-time.After(10 * time.Second):
		t.Fatal("it waits for itself")
	}
	if over.active.Load() != 0 || len(resumed) > 0 {
		t.Errorf("%d takeovers are left, and %d resumed again", over.active.Load(), len(resumed))
	}
}
