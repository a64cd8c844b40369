package eval

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/script"
)

// A script that holds its keys for too long is stopped, and runs again without locks.
func TestKillFindsAScriptBetweenItsRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &runningScripts{now: time.Now, lockLimit: func() time.Duration { return 0 }}
		runFor := func(d time.Duration, interruptible bool) *runningScript {
			r := &runningScript{run: &script.Run{}, eval: true, interruptible: interruptible}
			s.during(r, func() { time.Sleep(d) }) // fake time
			return r
		}
		if first := runFor(time.Second, true); !first.slow {
			t.Fatal("the first run was not stopped")
		}
		found := make(chan bool)
		go func() { found <- s.kill(true) != nil }()
		time.Sleep(rerunTimeout / 2) // fake time
		if second := runFor(100*time.Millisecond, false); !<-found || !second.killed {
			t.Error("the second run was not killed")
		}
		if began := time.Now(); s.kill(true) != nil || time.Since(began) > 0 {
			t.Error("a script is found, or waited for, after its end")
		}
		time.Sleep(time.Minute) // fake time, until watch has ended
	})
}

// The watch may come late, after a pause of the process or with a very low busy-reply-threshold.
func TestAFirstRunBeyondTheLockLimitIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &runningScripts{now: time.Now, lockLimit: func() time.Duration { return time.Millisecond }}
		r := &runningScript{run: &script.Run{}, interruptible: true, holdsLocks: true, began: time.Now()}
		s.during(r, func() { time.Sleep(time.Second) }) // fake time
		if !r.slow {
			t.Error("the script fails instead of running again without locks")
		}
		time.Sleep(time.Minute) // fake time, until watch has ended
	})
}
