package coordinator

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRepliesArePassedOnWithinARate(t *testing.T) {
	c := standalone(t)
	synctest.Test(t, func(t *testing.T) {
		const reply, seconds = 4 << 10, 10
		passed := 0
		for range 1000 * seconds {
			if c.mayPassOn(reply) {
				passed += reply
			}
			if !c.mayPassOn(freeReply) {
				t.Fatal("a short reply is dropped")
			}
			time.Sleep(time.Millisecond) // fake time
		}
		if passed < seconds*passedOnPerSecond || passed > (seconds+2)*passedOnPerSecond {
			t.Errorf("%d bytes in %d seconds", passed, seconds)
		}
	})
}
