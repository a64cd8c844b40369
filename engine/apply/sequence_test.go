package apply_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// Each task of a call sees the commit of the one before it, whatever their shards, and although some take the slow path
// or wait for another caller's.
func TestDoInOrder(t *testing.T) {
	const callers, calls, length = 4, 50, 12
	for _, shards := range []int{1, 5} {
		all, base := open(t, shards)
		shared := object.Key{Name: "shared"}
		var running sync.WaitGroup
		for caller := range callers {
			rng := rand.New(rand.NewPCG(uint64(caller), 0))
			running.Go(func() {
				for call := range calls {
					var tasks []*apply.Task
					var previous object.Key
					for i := range length {
						key := object.Key{Name: fmt.Sprint(caller, ":", call, ":", i)}
						task, before := appends(key, "x"), previous
						write := task.Func.(onKey).funcOf
						task.Func = onKey{func(access *txn.Access) {
							if i > 0 && value(t, base, before) != "x" {
								t.Errorf("%d shards: %s overtakes %s", shards, key.Name, before.Name)
							}
							write(access)
						}, key}
						tasks, previous = append(tasks, task), key
						if i == length/2 {
							tasks = append(tasks, appends(shared, "y"))
						}
					}
					for _, task := range tasks {
						task.Large = rng.IntN(6) == 0
					}
					doInOrder(all, rng.IntN(2) == 0, tasks)
				}
			})
		}
		running.Wait()
		if got := len(value(t, base, shared)); got != callers*calls {
			t.Errorf("%d shards: %d of %d tasks have taken effect", shards, got, callers*calls)
		}
	}
}

func doInOrder(all *apply.Shards, held bool, tasks []*apply.Task) {
	done := make(chan struct{})
	if held {
		all.Hold()
	}
	finished := all.DoInOrder(tasks, func() { close(done) })
	if held {
		all.Release()
	}
	if !finished {
		<-done
	}
}
