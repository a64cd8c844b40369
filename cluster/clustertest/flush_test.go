package clustertest

import (
	"fmt"
	"slices"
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
		time.Sleep(delay / 4)
		if reply := c.do(flusher, []string{"FLUSHALL"})[0]; reply != "OK" {
			t.Fatalf("FLUSHALL: %s", reply)
		}
		for flushed := time.Now(); time.Since(flushed) < 3*delay; time.Sleep(time.Millisecond) {
			if size := c.do(flusher, []string{"DBSIZE"})[0]; size != "(integer) 0" {
				t.Fatalf("%s after FLUSHALL, DBSIZE is %s", time.Since(flushed), size)
			}
		}
	})
}
