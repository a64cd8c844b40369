package redis

import (
	"strings"
	"testing"
	"time"
)

func TestWhatWaitsForEviction(t *testing.T) {
	for commands, waits := range map[string]bool{
		"set k v": true, "exists k\r\nset k v": true, "multi\r\nset k v\r\nexec": true, "quorum w 1 -- set k v": true,
		"eval return(1) 0": true, "eval_ro return(1) 0": false, "exists k\r\ndel k": false,
	} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			began := time.Now() // of fake time, as are the durations
			n.Evicting = func() bool { return time.Since(began) < time.Second }
			reply := dial().do(commands)
			if waited := time.Since(began) >= time.Second; waited != waits {
				t.Errorf("%s: %v after %s", strings.Fields(commands), reply, time.Since(began))
			}
			time.Sleep(time.Minute) // fake time, until the script watcher has ended
		})
	}
}
