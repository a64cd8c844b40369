package coordinator

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func TestDrainsWaitForEarlierWritesOnly(t *testing.T) {
	d, granted := &drains{}, ""
	d.slots[1].Store((math.MaxUint32 - 1) << epochShift) // the epoch wraps around
	plan := func(slot object.Slot, mode Mode) *Command {
		c := &Command{Slot: slot, Mode: mode}
		d.plan(c)
		return c
	}
	await := func(name string, slots ...object.Slot) { d.await(slots, func() { granted += name }) }
	first, other, read := plan(1, Write), plan(2, Write), plan(3, Read)
	await("a", 3)
	await("b", 1, 1)
	second := plan(1, Write)
	await("c", 1, 2)
	await("d", 1)
	third := plan(1, Write)
	for i, step := range []struct {
		ran  *Command
		want string
	}{{read, "a"}, {third, "a"}, {first, "ab"}, {second, "abd"}, {other, "abdc"}} {
		if d.unplan(step.ran); granted != step.want {
			t.Fatalf("after step %d, %q are granted, want %q", i, granted, step.want)
		}
	}
	if len(d.waiting) > 0 {
		t.Errorf("%v are left", d.waiting)
	}
}

func TestDrainsWithConcurrentWrites(t *testing.T) {
	d := &drains{}
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			for range 2000 {
				var ran atomic.Bool
				c, granted := &Command{Slot: 1, Mode: Write}, make(chan bool, 1)
				d.plan(c)
				d.await([]object.Slot{1}, func() { granted <- ran.Load() })
				runtime.Gosched()
				ran.Store(true)
				d.unplan(c)
				if !<-granted {
					t.Error("a lock was granted before an earlier write had run")
				}
			}
		})
	}
	running.Wait()
}
