package clustertest

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
)

var expiryWorkloads = map[string]workload{
	"session": renewedCounter("multi;pexpire $n 1500;incr $n;exec|getex $n px 1500;incr $n"),
	"field":   renewedCounter("hpexpire $h 1500 fields 1 n;hincrby $h n 1"),
	"rewrite": rewrittenAfterExpiry,
}

// Expiry removes nothing else, even if a node fails while it is at work.
func TestExpiryUnderFaults(t *testing.T) {
	layouts := []string{"three", "five", "all serial"}
	for round := range *comparisons {
		seed := testkit.Seed + round
		fault := workloadFaults[(seed+3)%uint64(len(workloadFaults))]
		later := suddenFault{fault.name, fault.serves, func(c *Cluster, node, other int) {
			(&clients{Cluster: c}).slowLinks(2 * roundTrip)
			time.Sleep(1300 * time.Millisecond) // fake time, until keys are being removed
			fault.begin(c, node, other)
			time.Sleep(time.Second) // fake time
		}}
		load{expiryWorkloads, 4}.test(t, layouts[round%uint64(len(layouts))], later, seed)
	}
}

// renewedCounter checks that a key stays while its deadline is extended.
func renewedCounter(increment string) workload {
	return func(*worker) (step, check func(*worker)) {
		var given sync.Map
		return func(w *worker) {
			if _, repeated := given.LoadOrStore(lastNumber(w.send(increment)), true); repeated {
				w.fail("the number is not new")
			}
		}, func(*worker) {}
	}
}

// rewrittenAfterExpiry writes keys again about when their expired values are removed, which must spare the new ones.
func rewrittenAfterExpiry(*worker) (step, check func(*worker)) {
	type expired struct {
		key string
		at  time.Time
	}
	var count atomic.Int64
	var queues, kept sync.Map
	step = func(w *worker) {
		stored, _ := queues.LoadOrStore(w, &[]expired{})
		queue, key := stored.(*[]expired), "$"+itoa(int(count.Add(1)))
		w.send(strings.ReplaceAll("set K 7 px 1|hset K f 7;pexpire K 1|hset K f 7;hpexpire K 1 fields 1 f", "K", key))
		*queue = append(*queue, expired{key, time.Now().Add(time.Duration(950+w.random.IntN(200)) * time.Millisecond)})
		for ; time.Now().After((*queue)[0].at) && len(*queue) > 1; *queue = (*queue)[1:] {
			key := (*queue)[0].key
			if lastNumber(w.send(strings.ReplaceAll("incr K|hincrby K f 1|rpush K x|set K 1;get K", "K", key))) != 1 {
				w.fail("the old value counts")
			}
			kept.Store(key, true)
		}
	}
	return step, func(w *worker) {
		for key := range kept.Range {
			if lastNumber(w.send("ttl "+key.(string))) != -1 {
				w.fail("the new value has expired")
			}
		}
	}
}
