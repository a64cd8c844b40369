package clustertest

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// setFree restarts nodes with another amount of free space, and writes until all nodes know it.
func (c trio) setFree(bytes uint64, places ...int) {
	for _, place := range places {
		c.Stop(c.nodes[place])
		c.SetFree(c.nodes[place], bytes)
		c.Start(c.nodes[place])
		c.AwaitConnected()
	}
	for range 10 {
		c.repeat(c.nodes[2], 0, "multi;incr {k}n;incr n;exec")
		time.Sleep(100 * time.Millisecond) // fake time
	}
}

func TestFullDiskGivesUpItsSlots(t *testing.T) {
	withTrio(t, func(c trio) {
		replies := make(chan string, 1)
		c.block(c.nodes[2], "brpop {k}q 60", replies)
		c.setFree(1<<20, 0)
		c.want(1, "lpush {k}q x", "(integer) 1")
		if got := <-replies; got != "{k}q x" {
			c.t.Errorf("the blocked client gets %s", got)
		}
		for place := range 3 {
			c.want(place, "multi;set k 1;set a 1;exec;get k", "OK QUEUED QUEUED OK OK 1")
			c.want(place, "dbsize;del k a", "(integer) 4 (integer) 2")
			c.repeat(c.nodes[place], 600, "hset {k}h< field# 1>")
			if !c.Nodes[c.nodes[0]].CatchUp() {
				c.t.Error("the node would make a backup fail")
			}
			c.want(place, "hdel {k}h field1;del {k}h", "(integer) 1 (integer) 1")
		}
		c.setFree(1<<30, 0)
		c.wantSlow(c.t)
	})
}

func TestKeysCanBeReadAndDeletedOnFullDisks(t *testing.T) {
	for _, full := range [][]int{{0, 1}, {1, 2}, {0, 1, 2}} {
		withTrio(t, func(c trio) {
			c.repeat(0, 3, "<mset {k}# v a# v;rpush k x;>")
			c.setFree(1<<20, full...)
			for place := range 3 {
				for _, write := range []string{"rpush k y", "msetnx {k}m v m v", "eval redis.call('rpush','k',1) 1 k"} {
					got, rounds := c.repeat(c.nodes[place], 0, write)
					if !strings.Contains(got, "MISCONF") || rounds > failoverRounds {
						c.t.Errorf("full %v, %s at %d: %s after %d round trips", full, write, place, got, rounds)
					}
				}
				line := strings.ReplaceAll("lpop k;mget {k}# a#;del {k}# a#", "#", itoa(place))
				c.want(place, line, "x v v (integer) 2")
			}
			c.want(0, "flushall", "OK")
			c.setFree(1<<30, full...)
			c.want(0, "rpush k y", "(integer) 1")
		})
	}
}

// A write is refused without a vote, and only votes tell its leaders about the other disks.
func TestFirstWriteSucceedsWhenDisksHaveSpace(t *testing.T) {
	for _, full := range [][]int{{0, 1}, {1, 2}, {0, 1, 2}} {
		for _, write := range []string{"rpush k x", "multi;sadd {k}s x;rpush other x;exec"} {
			withTrio(t, func(c trio) {
				c.setFree(1<<20, full...)
				if got, _ := c.repeat(c.nodes[0], 0, write); !strings.Contains(got, "MISCONF") {
					c.t.Fatalf("full %v, %s: %s", full, write, got)
				}
				time.Sleep(5 * time.Second) // fake time, until the registers are idle
				for _, place := range full {
					c.SetFree(c.nodes[place], 1<<30)
				}
				time.Sleep(2 * time.Second) // fake time, until the stores have noticed
				if got, _ := c.repeat(c.nodes[0], 0, write); strings.Contains(got, "(error)") {
					c.t.Errorf("no longer full %v, %s: %s", full, write, got)
				}
			})
		}
	}
}

func TestTransactionsResumeWhenDisksHaveSpace(t *testing.T) {
	withTrio(t, func(c trio) {
		const transaction = "multi;sadd {k}s x;rpush other x;exec"
		c.setFree(1<<20, 1, 2)
		c.repeat(c.nodes[0], 0, "incr {k}n;incr {other}n")
		if got, _ := c.repeat(c.nodes[0], 0, transaction); !strings.Contains(got, "MISCONF") {
			c.t.Fatalf("with two full disks: %s", got)
		}
		time.Sleep(time.Minute) // fake time, until the registers are idle
		c.SetFree(c.nodes[1], 1<<30)
		c.SetFree(c.nodes[2], 1<<30)
		time.Sleep(time.Minute) // fake time
		c.repeat(c.nodes[0], 0, transaction)
		time.Sleep(time.Second) // fake time
		if got, _ := c.repeat(c.nodes[0], 0, transaction); strings.Contains(got, "(error)") {
			c.t.Errorf("with space on all disks: %s", got)
		}
	})
}

// The first primary has missed a large key, and coordinates again once all disks are full.
func TestFullCoordinatorPassesOnWhatItCannotFetch(t *testing.T) {
	withTrio(t, func(c trio) {
		c.setFree(1<<20, 0)
		c.repeat(c.nodes[1], 600, "hset k< field# 1>")
		c.setFree(1<<20, 1, 2)
		for place := range 3 {
			c.want(place, "hdel k field"+itoa(place)+";hlen k", "(integer) 1 (integer) "+itoa(599-place))
		}
		c.want(0, "del k", "(integer) 1")
	})
}

// A pop from the first primary's stale copy would take another element than the client gets.
func TestFullCoordinatorRunsNothingOnWhatItCannotMerge(t *testing.T) {
	withTrio(t, func(c trio) {
		c.want(1, "rpush k a b", "(integer) 2")
		c.setFree(1<<20, 0)
		c.want(1, "rpush k c d e f", "(integer) 6")
		c.setFree(1<<20, 1, 2)
		c.want(1, "quorum w 1;rpop k;rpop k", "OK f e")
		c.setFree(1<<30, 0, 1, 2)
		c.want(1, "quorum r 3 -- lrange k 0 -1", "a b c d")
	})
}

// The first primary takes over before the others know of its disk, and adopts a change that it cannot apply.
func TestFullLeaderThatIsBehindYields(t *testing.T) {
	withTrio(t, func(c trio) {
		c.repeat(c.nodes[1], treeElements, "rpush k< element#>")
		c.Stop(c.nodes[0])
		c.SetFree(c.nodes[0], 1<<20)
		var pushes sync.WaitGroup
		pushes.Go(func() {
			for i := range 100 {
				c.want(1, "rpush k x", "(integer) "+itoa(treeElements+i+1))
			}
		})
		time.Sleep(20 * roundTrip) // fake time
		c.Start(c.nodes[0])
		pushes.Wait()
	})
}

// What a blocking pop has taken for a client that disconnected is put back with these commands.
func TestAPopIsRolledBackOnFullDisks(t *testing.T) {
	for _, full := range [][]int{{0}, {0, 1}, {1, 2}, {0, 1, 2}} {
		withTrio(t, func(c trio) {
			const deadline = "4000000000000"
			c.want(0, "rpush k x;pexpireat k "+deadline, "(integer) 1 (integer) 1")
			c.setFree(1<<20, full...)
			for place := range 3 {
				c.want(place, "kindred.lmpop 1 k left", "k x (integer) "+deadline)
				s, began := c.session(c.nodes[place]), time.Now()
				s.Account = s.handler.InnerAccount()
				got := s.do(t, "kindred.lpush", "k", "x", deadline)[0]
				if rounds := int(time.Since(began) / roundTrip); got != "(integer) 1" || rounds > failoverRounds {
					t.Errorf("the rollback at %d: %q after %d round trips", place, got, rounds)
				}
			}
			c.setFree(1<<30, full...)
			c.want(0, "lrange k 0 -1;pexpiretime k", "x (integer) "+deadline)
		})
	}
}

func TestAForwardedAttemptNeedsOnlyThePermissionsOfItsBlockingCommand(t *testing.T) {
	withTrio(t, func(c trio) {
		c.setFree(1<<20, 0)
		c.wantAtEach(c.t, "OK", "ACL", "SETUSER", "default", "-lmpop", "-zmpop", "-lmove", "-rpoplpush")
		c.want(1, "rpush k a b c d;zadd z 1 m", "(integer) 4 (integer) 1")
		for _, row := range [][2]string{
			{"blpop none k 1", "k a"}, {"blmpop 1 2 none k right", "k d"}, {"bzpopmin none z 1", "z m 1"},
			{"blmove k other left left 1", "b"}, {"brpoplpush k other 1", "c"}, {"blpop none k 0.01", "(nil)"},
		} {
			if got, _ := c.repeat(c.nodes[0], 0, row[0]); got != row[1] {
				c.t.Errorf("%s: %s, want %s", row[0], got, row[1])
			}
		}
	})
}
