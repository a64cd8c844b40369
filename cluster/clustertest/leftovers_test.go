package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// The tombstone of a hash records which increments were deleted. It needs that until repair has brought all others.
func TestTombstoneKeepsSettledTotalsUntilAllAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{t: t, kept: map[string]string{}}
		defer s.close()
		run := func(lines ...string) { s.run(lines) }
		each := func(lines ...string) {
			for i := range 200 {
				run(append([]string{strings.ReplaceAll(lines[0], "KEY", fmt.Sprint("h", i))}, lines[1:]...)...)
			}
		}
		run("cluster nodes=3 n=3 r=2 w=2 repair=1", "partition @2", "wait 4s")
		each("@2 QUORUM R 1 W 1 -- HINCRBY KEY f 100")
		run("heal", "connected", "alike", "partition @2", "wait 4s")
		each("@0 HDEL KEY f")
		each("@2 QUORUM R 1 W 1 -- HINCRBY KEY f 1")
		run("fill @0 4000 " + strings.Repeat("v", 4000)) // so that repair outlasts a pass of the reaper
		run("wait 20s", "heal", "connected", "wait 60s", "alike")
		each("@0 QUORUM R 3 W 3 -- HGET KEY f", "> 1")
	})
}
