package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// A replica applies a transaction before its leader does, so a repair can bring a part of it to the leader.
func TestReadsOfOneSlotStayAtomicAmidRepairs(t *testing.T) {
	for _, read := range []string{
		"mget {t}a {t}b",
		"multi;get {t}a;get {t}b;exec",
		"eval_ro return(redis.call('mget',KEYS[1],KEYS[2])) 2 {t}a {t}b",
		"mget {t}a {t}b;get {t}b",
		"set $ 1;mget {t}a {t}b",
		"mget {t}a {t}b;set $ 1",
		"set {t}c 1;mget {t}a {t}b",
		"mget {t}a {t}b;set {t}c 1",
	} {
		t.Run(read, func(t *testing.T) {
			withDistantNodes(t, func(t *testing.T, c *clients) {
				c.readAmidRepairs(t, strings.ReplaceAll(read, "$", c.keyOn(c.preferred("t")...)))
			})
		})
	}
}

// readAmidRepairs checks that a pipeline reads two equal counters, and after them no lower one.
func (c *clients) readAmidRepairs(t *testing.T, read string) {
	const increment = "multi;incr {t}a;incr {t}b;exec"
	nodes := c.preferred("t")
	c.repeat(0, 0, increment)
	for range 4 { // so that a vote is always under way
		writer := c.session(nodes[1])
		defer inBackground(func() { writer.serve(t, batchOf(commandsOf(increment))) })()
		time.Sleep(roundTrip / 2) // fake time
	}
	defer inBackground(func() {
		c.repairKey("{t}a", nodes[1], nodes[0])
		time.Sleep(roundTrip / 8) // fake time
	})()
	for i := range 60 {
		time.Sleep(roundTrip / 7) // fake time, to meet each step of a write
		reply, _ := c.repeat(nodes[i%3], 0, read)
		values := valuesOf(reply)
		if len(values) < 2 || values[0] != values[1] || lastNumber(values[len(values)-1]) < lastNumber(values[0]) {
			t.Fatalf("read %d: %s", i, reply)
		}
	}
}

// inBackground repeats a step until stop is called.
func inBackground(step func()) (stop func()) {
	var over atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !over.Load() {
			step()
		}
	})
	return func() {
		over.Store(true)
		running.Wait()
	}
}

// repairKey merges one store's version of a key into another, as read repair does.
func (c *clients) repairKey(key string, from, to int) {
	k := object.Key{Name: key}
	c.Nodes[to].Store.Run(&engine.Task{Slot: k.Slot(), Func: repairing{k, c.raw(from, key)}})
}

type repairing struct {
	key    object.Key
	theirs *object.Object
}

func (r repairing) Run(access *engine.Access) { access.Merge(r.key, r.theirs) }

func valuesOf(replies string) []string {
	return slices.DeleteFunc(strings.Fields(replies), func(s string) bool { return s == "OK" || s == "QUEUED" })
}

// Writes that the coordinator makes itself are no reason to order a read.
func TestReadsOfOneSlotKeepTheirRoundTripsAmidWrites(t *testing.T) {
	for _, write := range []string{"set {t}a 1", "multi;incr {t}a;incr {t}b;exec"} {
		withDistantNodes(t, func(t *testing.T, c *clients) {
			nodes := c.preferred("t")
			c.repeat(0, 0, write)
			writer := c.session(nodes[1])
			defer inBackground(func() { writer.serve(t, batchOf(commandsOf(write))) })()
			for i := range 30 {
				time.Sleep(roundTrip / 7) // fake time, to meet each step of a write
				want := min(i%3, 1) + 1
				if _, rounds := c.repeat(nodes[i%3], 16, "<mget {t}a {t}b;>"); rounds > want {
					t.Fatalf("amid %s, read %d takes %d round trips, want %d", write, i, rounds, want)
				}
			}
		})
	}
}

// A GET repairs only its own key, so after a reset stores hold parts of transactions.
func TestReadsOfOneSlotStayAtomicAmidResets(t *testing.T) {
	for name, read := range map[string]string{
		"alone":            "mget $a $b $c|multi;get $a;get $b;get $c;exec",
		"before a SET":     "mget $a $b $c;set $d 1",
		"after a SET":      "set $d 1;get $a",
		"other slots' SET": "mget $a $b $c;set @ 1;set @x 1;set @y 1;set @z 1",
	} {
		for i := range uint64(30) {
			withLayout(t, fmt.Sprint(name, "/", testkit.Seed+i), tolerantLayouts["three"], func(c *comparison) {
				work := equalKeysAmidGets(read)
				load{map[string]workload{"x": work, "y": work}, 9}.run(c, -1, func() {
					for range 6 {
						time.Sleep(80*roundTrip + time.Duration(c.random.Int64N(int64(8*roundTrip)))) // fake time
						c.resetLinks(c.Nodes...)
					}
				})
			})
		}
	}
}

// equalKeysAmidGets checks that a pipeline's read of three keys sees no part of a transaction.
func equalKeysAmidGets(read string) workload {
	return func(first *worker) (step, check func(*worker)) {
		write, _ := workloads["mset"](first)
		check = func(w *worker) {
			if len(slices.Compact(valuesOf(w.send(read)))) != 1 {
				w.fail("the keys differ")
			}
		}
		steps := []func(*worker){write, check, func(w *worker) { w.send("get $a|get $b") }}
		return func(w *worker) { steps[w.random.IntN(len(steps))](w) }, check
	}
}
