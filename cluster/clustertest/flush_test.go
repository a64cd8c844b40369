package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// DBSIZE queries coordinators. A write that was acknowledged without its coordinator may still be in flight to it when
// FLUSHALL removes it from the other replicas.
func TestNoKeyIsCountedAfterFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 4
		c := newClients(t, config)
		defer c.Close()
		const coordinator, writer, replica, flusher = 0, 1, 2, 3
		mset := []string{"MSET"}
		for i := 0; len(mset) < 5; i++ {
			key := fmt.Sprint("key", i)
			primaries, _ := c.Nodes[writer].Preference(object.SlotOf([]byte(key)))
			if primaries[0] == c.Nodes[coordinator].Node.ID() &&
				!slices.Contains(primaries, c.Nodes[flusher].Node.ID()) {
				mset = append(mset, key, "v")
			}
		}
		const delay = 20 * time.Millisecond
		for _, from := range []int{writer, replica} {
			c.Net.SetDelay(c.Nodes[from].Host, c.Nodes[coordinator].Host, delay)
		}
		if reply := c.do(writer, mset)[0]; reply != "OK" {
			t.Fatalf("MSET: %s", reply)
		}
		time.Sleep(delay / 4) // less than the delay: messages of the MSET are still in flight
		if reply := c.do(flusher, []string{"FLUSHALL"})[0]; reply != "OK" {
			t.Fatalf("FLUSHALL: %s", reply)
		}
		for flushed := time.Now(); time.Since(flushed) < 3*delay; time.Sleep(time.Millisecond) { // of fake time
			if size := c.do(flusher, []string{"DBSIZE"})[0]; size != "(integer) 0" {
				t.Fatalf("%s after FLUSHALL, DBSIZE is %s", time.Since(flushed), size)
			}
		}
	})
}

// A flush of many keys takes effect in its place.
func TestLargeFlushInTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		mset := []string{"mset", "a", "1"}
		for i := range 10_001 {
			mset = append(mset, fmt.Sprint("{t}", i), "v")
		}
		c.do(0, mset)
		got := fmt.Sprint(c.pipeline(1, spread("multi;incr a;set b 1;flushdb;dbsize;incr a;keys *;exec", "", 0)))
		got = strings.Join(strings.Fields(got), " ") // nested arrays are indented
		if want := "(integer) 2 OK OK (integer) 0 (integer) 1 a]"; !strings.HasSuffix(got, want) {
			t.Errorf("%s, want it to end with %s", got, want)
		}
		if got := c.do(2, []string{"keys", "*"}); !slices.Equal(got, []string{"a"}) {
			t.Errorf("%d keys are left", len(got))
		}
	})
}

// A transaction or script that flushes replies when the slowest replica has its deletes, since DBSIZE counts there too.
func TestNoKeyIsCountedAfterFlushInTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.Net.SetDelay(c.Nodes[0].Host, c.Nodes[2].Host, 20*time.Millisecond)
		for _, commands := range [][][]string{
			spread("multi;flushdb;get a;exec", "", 0), {{"eval", "redis.call('flushall') redis.call('get', 'a')", "0"}},
		} {
			for i := range 20 {
				c.do(1, []string{"set", itoa(i), "v"})
			}
			c.pipeline(0, commands)
			if size := c.do(2, []string{"dbsize"})[0]; size != "(integer) 0" {
				t.Errorf("after %q, DBSIZE is %s", commands, size)
			}
		}
	})
}
