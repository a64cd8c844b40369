package main

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// Under every appendfsync, kill -9 loses neither a commit of any size nor the writes acknowledged after it.
func TestKillAfterCommitsOfEverySize(t *testing.T) {
	t.Parallel()
	type size struct {
		members, bytes int
		appendfsync    string
	}
	sizes := []size{{1, 1, "everysec"}, {100, 1000, "no"}, {60_000, 1, "everysec"}, {60_000, 1, "no"}}
	if !testing.Short() {
		sizes = append(sizes, size{1000, 1000, "everysec"}, size{5000, 4000, "no"}, size{25_000, 4000, "everysec"})
	}
	for _, s := range sizes {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			dir, padding := t.TempDir(), strings.Repeat("x", s.bytes-1)
			n := serve(t, dir, "--appendfsync", s.appendfsync)
			// The first round is killed at once, the second after the store has written its dirty keys to tables.
			for round, key := range []string{"at once", "when idle"} {
				c, command := n.client(), []string{"SADD", key}
				c.want("OK", "SET", "before", key)
				for i := range s.members {
					command = append(command, padding+strconv.Itoa(i))
				}
				c.want(strconv.Itoa(s.members), command...)
				if round == 1 {
					await(t, "no key is dirty", func() bool {
						return strings.Contains(c.do("INFO"), "store_dirty_keys:0\r")
					})
				}
				for i := range 5 {
					c.want("OK", "SET", fmt.Sprint("after", i), key)
				}
				n.kill()
				n = serve(t, dir, "--appendfsync", s.appendfsync)
				c = n.client()
				c.want(strconv.Itoa(s.members), "SCARD", key)
				for i := range 5 {
					c.want(key, "GET", fmt.Sprint("after", i))
				}
			}
			n.kill()
		})
	}
}
