package clustertest

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// whileLinksVary calls each function in a loop for some fake time, while the links keep changing their delays. Many
// reads are then hedged.
func (c *clients) whileLinksVary(lasts time.Duration, loops ...func()) {
	rng, end := rand.New(rand.NewPCG(1, 0)), time.Now().Add(lasts)
	vary := func() {
		from := rng.IntN(3)
		delay := []time.Duration{1, 1, 1, 5, 60}[rng.IntN(5)] * time.Millisecond
		c.Net.SetDelay(c.Nodes[from].Host, c.Nodes[(from+1+rng.IntN(2))%3].Host, delay)
		time.Sleep(20 * time.Millisecond) // of fake time
	}
	var running sync.WaitGroup
	for _, loop := range append(loops, vary) {
		running.Go(func() {
			for time.Now().Before(end) {
				loop()
			}
		})
	}
	running.Wait()
}

// Keys that are incremented together are equal, so no read may return less than an earlier read of any of them.
func TestReadsFollowOrderedWrites(t *testing.T) { readsFollowWrites(t, "SLOPPY") }

func TestReadsFollowSerialWrites(t *testing.T) { readsFollowWrites(t, "SERIAL") }

func readsFollowWrites(t *testing.T, quorum string) {
	lasts := 15 * time.Second
	if testkit.Soak {
		lasts *= 3
	}
	for _, keys := range [][]string{{"a"}, {"{a}1", "{a}2"}, {"a", "b", "c"}} {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			var seen atomic.Int64
			txn := commandsOf("QUORUM " + quorum + ";MULTI;INCR " + strings.Join(keys, ";INCR ") + ";EXEC")
			loops := []func(){func() { c.pipeline(0, txn) }}
			for i := range 9 {
				loops = append(loops, func() {
					before, key := seen.Load(), keys[i/3%len(keys)]
					reply := c.do(i%3, []string{"GET", key})[0]
					if n, _ := strconv.ParseInt(reply, 10, 64); n >= before {
						seen.CompareAndSwap(before, n)
					} else if !t.Failed() {
						t.Errorf("keys %q: GET %s at node %d returns %s after %d", keys, key, i%3, reply, before)
					}
				})
			}
			c.whileLinksVary(lasts, loops...)
			if seen.Load() < 20 {
				t.Errorf("keys %q: the reads have seen only %d transactions", keys, seen.Load())
			}
		})
	}
}

// A transaction has committed, and the leader of its second key is cut off before it learns that. Of the other two
// replicas, only node 0 has voted for the intent. A read of that key must wait for it, whichever of the two runs it.
func TestReadWaitsForAVote(t *testing.T) {
	for _, quorum := range []string{"SLOPPY", "SERIAL"} {
		for reader, name := range []string{"own", "peer"} {
			t.Run(quorum+"/"+name, func(t *testing.T) {
				onOrderedCluster(t, 3, func(t *testing.T, c *clients) { c.readAfterOneVote(t, quorum, reader) })
			})
		}
	}
}

func (c *clients) readAfterOneVote(t *testing.T, quorum string, reader int) {
	const leader = 2
	home, other := c.keyOn(0, 1, leader), c.keyOn(leader, reader, 1-reader)
	swap := func(value string) <-chan string {
		return c.begin(0, "QUORUM "+quorum+";MULTI;GETSET "+home+" "+value+";GETSET "+other+" "+value+";EXEC")
	}
	time.Sleep(5 * time.Second) // the nodes are past their startup
	<-swap("old")
	time.Sleep(time.Second) // all replicas apply it
	c.Net.Cut(c.Nodes[leader].Host, c.Nodes[1].Host, memnet.Silent)
	write := swap("new")
	c.awaitStep("committed", func() bool { return c.holds(0, home) == "new" })
	c.cutAllBut(leader, leader)
	c.wantWords(t, 0, "GET "+home, "new")
	for node := range c.Nodes {
		if got := c.holds(node, other); got != "old" {
			t.Fatalf("the second key is %s at node %d", got, node)
		}
	}
	c.wantWords(t, reader, "GET "+other, "new")
	c.Net.HealAll()
	if got := <-write; got != "OK OK QUEUED QUEUED old old" {
		t.Errorf("the transaction: %s", got)
	}
}

// RQ stores a job and queues its id in one transaction, and its workers drop an id whose job they cannot read.
func TestPoppedJobCanBeRead(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		var jobs, popped atomic.Int64
		var loops []func()
		for node := range 3 {
			loops = append(loops, func() {
				id := strconv.FormatInt(jobs.Add(1), 10)
				c.pipeline(node, commandsOf("MULTI;HSET job"+id+" f v;RPUSH queue job"+id+";EXEC"))
			}, func() {
				if id := c.do(node, []string{"LPOP", "queue"})[0]; id != "(nil)" {
					popped.Add(1)
					c.wantWords(t, node, "HGET "+id+" f", "v")
				}
			})
		}
		c.whileLinksVary(40*time.Second, loops...)
		if popped.Load() < 50 {
			t.Errorf("only %d jobs were popped", popped.Load())
		}
	})
}

// A read that meets the intent of a transaction has a dead leader replaced, instead of waiting for the next write.
func TestReadsResolveTheTransactionOfADeadNode(t *testing.T) {
	for dies := time.Millisecond; dies < 18*time.Millisecond; dies += 2 * time.Millisecond {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			nodes, txn := c.preferred("a"), commandsOf("MULTI;INCR a;INCR b;EXEC")
			c.pipeline(nodes[0], txn)
			go c.pipeline(nodes[0], txn)
			time.Sleep(dies) // of fake time
			c.Crash(nodes[0])
			began := time.Now()
			first, second := c.do(nodes[1], []string{"GET", "b"})[0], c.do(nodes[2], []string{"GET", "a"})[0]
			if took := time.Since(began); second < first || len(first) > 1 || took > 100*time.Millisecond {
				t.Errorf("dead after %s: b is %s and then a is %s, which took %s", dies, first, second, took)
			}
		})
	}
}

// While the home slot of a transaction has no majority, nobody knows the value of its other keys. A sloppy read returns
// the one before, and a strict read fails.
func TestReadsOfAnUndecidedTransaction(t *testing.T) {
	undecided := false
	for cut := 3 * time.Millisecond; cut < 20*time.Millisecond && !undecided; cut += 2 * time.Millisecond {
		onOrderedCluster(t, 5, func(t *testing.T, c *clients) {
			const home = "{06S}" // slot 0
			nodes, other := c.preferred(home), "k"
			for p := c.preferred(other); slices.Contains(p[:3], nodes[0]) || slices.Contains(p[:3], nodes[1]); {
				other += "k"
				p = c.preferred(other)
			}
			txn := commandsOf("MULTI;INCR " + home + ";INCR " + other + ";EXEC")
			c.pipeline(nodes[0], txn)
			go c.pipeline(nodes[0], txn)
			time.Sleep(cut) // of fake time
			for _, i := range nodes[2:] {
				c.Net.Partition(memnet.Reset, []string{c.Nodes[nodes[0]].Host, c.Nodes[nodes[1]].Host},
					[]string{c.Nodes[i].Host})
			}
			time.Sleep(5 * time.Second) // of fake time
			strict := "QUORUM STRICT -- GET " + other
			undecided = strings.Contains(c.pipeline(nodes[2], commandsOf(strict))[0], "NOQUORUM")
			c.wantWords(t, nodes[2], "GET "+other, "1")
			c.Net.HealAll()
			time.Sleep(5 * time.Second) // of fake time
			c.wantWords(t, nodes[2], strict, c.do(nodes[2], []string{"GET", home})...)
		})
	}
	if !undecided {
		t.Error("no strict read has failed")
	}
}

// A script writes only while a fence is down. Whoever has raised the fence must see all writes that will ever pass it.
func TestNoWritePassesARaisedFence(t *testing.T) {
	const guarded = "if not redis.call('get', KEYS[1]) then redis.call('set', KEYS[2], 'v') end"
	for _, raise := range []string{"SET # 1", "INCR #"} {
		for _, quorum := range []string{"QUORUM W 2", "QUORUM W 3", "QUORUM SERIAL"} {
			outcomes := map[string]bool{}
			for after := time.Duration(0); after < 200*time.Millisecond; after += 20 * time.Millisecond {
				onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
					fence, data := c.keyOn(1, 2, 0), c.keyOn(2, 1, 0)
					c.delayFrom(0, 50*time.Millisecond)
					var running sync.WaitGroup
					running.Go(func() {
						got := c.pipeline(0, [][]string{strings.Fields(quorum), {"EVAL", guarded, "2", fence, data}})
						if !slices.Equal(got, []string{"OK", "(nil)"}) {
							t.Errorf("%s: the script returns %q", quorum, got)
						}
					})
					time.Sleep(after) // of fake time, to raise the fence in every phase of the script
					c.do(2, strings.Fields(strings.ReplaceAll(raise, "#", fence)))
					seen := c.do(2, []string{"GET", data})[0]
					running.Wait()
					c.wantWords(t, 2, "GET "+data+";GET "+fence, seen, "1")
					outcomes[seen] = true
				})
			}
			if !outcomes["v"] || !outcomes["(nil)"] {
				t.Errorf("%s was never early, or never late: %v", raise, outcomes)
			}
		}
	}
}

// keyOn returns a key with a preference list.
func (c *clients) keyOn(nodes ...int) string {
	return c.keyWhere(func(list []int) bool { return slices.Equal(list, nodes) })
}

// keyWhere returns a key whose preference list fits.
func (c *clients) keyWhere(fits func(list []int) bool) string {
	for i := range 100_000 {
		if key := itoa(i); fits(c.preferred(key)) {
			return key
		}
	}
	c.t.Fatal("no key has such a preference list")
	return ""
}
