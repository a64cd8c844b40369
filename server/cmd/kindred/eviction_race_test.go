package main

import (
	"strings"
	"sync"
	"testing"
)

// Eviction removes a key some time after it has chosen it. By then a client may have made it one that must stay.
func TestEvictionSparesKeysThatChangeAfterTheSample(t *testing.T) {
	t.Parallel()
	flags := []string{"--dir", "", "--maxmemory", "4mb", "--maxmemory-policy", "volatile-ttl"}
	t.Run("one node", func(t *testing.T) { checkKeysStay(t, serve(t, "", flags...), 200) })
	t.Run("three nodes", func(t *testing.T) { checkKeysStay(t, threeZones(t, flags...)[0], 20) })
}

func checkKeysStay(t *testing.T, n *node, rounds int) {
	var all sync.WaitGroup
	defer all.Wait()
	filled := make(chan struct{})
	defer close(filled)
	for _, steps := range [][2]string{
		{"DEL list:@\r\nRPUSH list:@ a\r\nRPOP list:@", "RPUSH list:@ b"}, // the pop leaves a tombstone
		{"SET volatile:@ a EX 60", "SET volatile:@ b"},
	} {
		c := n.client()
		all.Go(func() { c.keepUntil(filled, steps[0], steps[1]) })
	}
	c := n.client()
	for i := range 30 + rounds {
		c.fill("filler%d", 500*i, 500*(i+1), "EX", "3600")
	}
	if c.info("evicted_keys") == 0 {
		t.Error("no key was evicted")
	}
}

// keepUntil repeatedly makes some keys removable, then writes them for good, and checks that they exist.
func (c *client) keepUntil(end <-chan struct{}, removable, keep string) {
	const keys = 50
	for {
		c.repliesForKeys(removable+"\r\n", 0, keys)
		written := c.repliesForKeys(keep+"\r\n", 0, keys)
		for i, exists := range c.repliesForKeys("EXISTS "+strings.Fields(keep)[1]+"\r\n", 0, keys) {
			if exists != "1" && !strings.HasPrefix(written[i], "-") {
				c.t.Errorf("%s: key %d is gone", keep, i)
				return
			}
		}
		select {
		case <-end:
			return
		default:
		}
	}
}
