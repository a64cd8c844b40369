//go:build linux

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/engine/object"
)

// The measurement of one-way cuts: the clients of two nodes increment a serial key in every slot, while packets from or
// to the third are dropped.

const (
	cutClients, cutRepeats = 16, 3
	// A cut outlasts the heartbeats, and the load goes on until the connections are back.
	beforeCut, cutFor, afterCut = 500 * time.Millisecond, 4 * time.Second, 3 * time.Second
)

var oneWayCuts = []struct {
	name  string
	links [][2]int
}{
	{"no cut", nil},
	{"from the node to both others", [][2]int{{2, 0}, {2, 1}}},
	{"from both others to the node", [][2]int{{0, 2}, {1, 2}}},
	{"from the node to one other", [][2]int{{2, 0}}},
}

// slotCounters is a key in each slot, with the value that it must have.
type slotCounters struct {
	keys   [object.Slots]string
	values [object.Slots]int
}

func measureCuts(binary, folder string) error {
	dirs := [3]string{filepath.Join(folder, "0"), filepath.Join(folder, "1"), filepath.Join(folder, "2")}
	net, _, err := startThree(binary, dirs, "*")
	if err != nil {
		return err
	}
	all := &slotCounters{}
	for i, found := 0, 0; found < object.Slots; i++ {
		if key := fmt.Sprint(i); all.keys[object.SlotOf(key)] == "" {
			all.keys[object.SlotOf(key)] = key
			found++
		}
	}
	for _, cut := range oneWayCuts {
		var longest [cutRepeats]time.Duration
		for i := range longest {
			if longest[i], err = all.during(net, cut.links); err != nil {
				return fmt.Errorf("%s: %w", cut.name, err)
			}
		}
		fmt.Printf("longest command, %s: %v\n", cut.name, longest)
	}
	return nil
}

// during returns the longest command while links are cut and healed.
func (all *slotCounters) during(net *network, links [][2]int) (_ time.Duration, err error) {
	if err := awaitThree(); err != nil {
		return 0, err
	}
	var longest [cutClients]time.Duration
	var errs [cutClients]error
	var running sync.WaitGroup
	end := time.Now().Add(beforeCut + cutFor + afterCut)
	for i := range cutClients {
		running.Go(func() { longest[i], errs[i] = all.increment(i, end) })
	}
	time.Sleep(beforeCut)
	for _, link := range links {
		err = errors.Join(err, net.cut(link[0], link[1]))
	}
	time.Sleep(cutFor)
	err = errors.Join(err, net.heal())
	running.Wait()
	return slices.Max(longest[:]).Round(time.Millisecond), errors.Join(err, errors.Join(errs[:]...))
}

// increment runs one client until a time, and at least once through its keys.
func (all *slotCounters) increment(client int, end time.Time) (longest time.Duration, err error) {
	c, err := dialRegion(client%2, 0)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for i := client; i < object.Slots || time.Now().Before(end); i += cutClients {
		slot, began := i%object.Slots, time.Now()
		all.values[slot]++
		if got, err := redis.Int(c.Do("INCR", all.keys[slot])); got != all.values[slot] {
			return 0, errors.Join(fmt.Errorf("%s is %d, want %d", all.keys[slot], got, all.values[slot]), err)
		}
		longest = max(longest, time.Since(began))
	}
	return longest, nil
}
