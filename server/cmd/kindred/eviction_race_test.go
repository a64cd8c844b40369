package main

import (
	"fmt"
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
		{"DEL list#;RPUSH list# a;RPOP list#", "RPUSH list# b"}, // the pop leaves a tombstone
		{"SET volatile# a EX 60", "SET volatile# b"},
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
		c.forEach(removable, keys)
		written := c.forEach(keep, keys)
		for i, exists := range c.forEach("EXISTS "+strings.Fields(keep)[1], keys) {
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

// forEach pipelines commands for each number in place of #, and returns the replies.
func (c *client) forEach(commands string, n int) (replies []string) {
	var pipeline strings.Builder
	for i := range n {
		for line := range strings.SplitSeq(strings.ReplaceAll(commands, "#", fmt.Sprint(i)), ";") {
			pipeline.WriteString(encode(strings.Fields(line)...))
			replies = append(replies, "")
		}
	}
	c.send(pipeline.String())
	for i := range replies {
		replies[i] = c.next()
	}
	return replies
}
