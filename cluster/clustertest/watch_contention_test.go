package clustertest

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Transactions that wait for the same keys are committed together. Each must still notice the others' writes.
func TestWatchLosesNoUpdateUnderContention(t *testing.T) {
	for name, test := range map[string]struct {
		keys      []string
		unordered bool
	}{
		"ordered, one slot":     {[]string{"a"}, false},
		"ordered, two slots":    {[]string{"a", "b"}, false},
		"leaderless, two slots": {[]string{"a", "b"}, true},
		"serial, one slot":      {[]string{"sa"}, false},
		"serial, two slots":     {[]string{"sa", "sb"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys, config.Settings.Unordered = 3, []string{"s*"}, test.unordered
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				c.do(0, []string{"SET", test.keys[0], "0"})
				commands := [][]string{append([]string{"WATCH"}, test.keys...), {"GET", test.keys[0]}, {"MULTI"}}
				for _, key := range test.keys {
					commands = append(commands, []string{"INCR", key})
				}
				var committed atomic.Int64
				var running sync.WaitGroup
				for client := range 12 {
					running.Go(func() {
						for range 20 {
							got := c.pipeline(client%2, append(slices.Clip(commands), []string{"EXEC"}))
							read, _ := strconv.Atoi(got[1])
							if reply := got[len(commands)]; reply == fmt.Sprint("(integer) ", read+1) {
								committed.Add(1)
							} else if reply != "(nil)" {
								t.Errorf("the key has changed after WATCH: %q", got)
							}
						}
					})
				}
				running.Wait()
				if committed.Load() < 10 {
					t.Errorf("only %d transactions have committed", committed.Load())
				}
			})
		})
	}
}
