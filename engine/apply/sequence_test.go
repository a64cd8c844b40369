package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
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

// Under steady pipelines another commit group always waits for the shard. Its own queue must still get a turn.
func TestCommitGroupsDoNotStarveAShard(t *testing.T) {
	all, _ := open(t, 2)
	var order []string
	task := func(slot object.Slot, name string, then func()) *apply.Task {
		return &apply.Task{Slot: slot, Func: funcOf(func(*txn.Access) {
			order = append(order, name)
			then()
		})}
	}
	var running sync.WaitGroup
	var pipeline func(left int)
	pipeline = func(left int) {
		running.Add(1)
		first := task(0, "pipeline", func() {
			if left == 10 {
				running.Add(1)
				all.Do([]*apply.Task{task(0, "queued", func() {})}, running.Done)
			}
			if left > 0 {
				pipeline(left - 1)
			}
		})
		last := &apply.Task{Slot: object.Slots - 1, Func: funcOf(func(*txn.Access) {})}
		if finished := all.DoInOrder([]*apply.Task{first, last}, running.Done); finished {
			running.Done()
		}
	}
	pipeline(10)
	running.Wait()
	if at := slices.Index(order, "queued"); at != 1 {
		t.Errorf("the queued task has waited for %d pipelines", at)
	}
}
