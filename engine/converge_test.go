package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// TestChangesBringTheObject replicates each change of a batch to another store, and checks that it then has the object,
// even if cells move to a tree or the key is deleted and recreated within the batch.
func TestChangesBringTheObject(t *testing.T) {
	seeds := uint64(15)
	if !testkit.Soak {
		seeds = 2
	}
	for _, inline := range []int{-1, 0, 60, 2048} {
		for seed := range seeds {
			rng := rand.New(rand.NewPCG(seed, 1))
			var stores [2]*Store
			for i := range stores {
				o := testOptions(t, disktest.New())
				o.InlineBytes, o.WholeCells, o.LongBytes = inline, 2, []int{70, 1 << 20}[(int(seed)+i)%2]
				o.Random = rand.New(rand.NewPCG(uint64(i), 9))
				stores[i] = open(t, o)
			}
			key := object.Key{Name: "k"}
			for round := range 30 {
				tasks := make([]*Task, 1+rng.IntN(4))
				for i := range tasks {
					tasks[i] = &Task{Slot: key.Slot(), Func: funcOf(drawnEdit(rng, key))}
				}
				doAll(t, stores[0], tasks)
				doAll(t, stores[1], asMessages(t, tasks))
				theirs, ours := raw(t, stores[0], key), raw(t, stores[1], key)
				if theirs == nil && ours == nil {
					continue
				}
				if !bytes.Equal(object.Append(nil, theirs), object.Append(nil, ours)) {
					t.Fatalf("inline bytes %d, seed %d, round %d:\n%+v\nbecame\n%+v", inline, seed, round, theirs, ours)
				}
			}
			closeStore(t, stores[0])
			closeStore(t, stores[1])
		}
	}
}

// drawnEdit adds members of 30 bytes to a set, removes some, or removes the key.
func drawnEdit(rng *rand.Rand, key object.Key) func(*Access) {
	op, first, n := rng.IntN(10), rng.IntN(90), 1+rng.IntN(80)
	name := func(i int) object.CellName { return object.CellName(fmt.Sprintf("\x03%030d", i%90)) }
	return func(access *Access) {
		switch {
		case op < 6:
			for i := range n {
				access.Edit(key).Put(name(first+i), nil)
			}
		case op < 9:
			for i := range n {
				if o := access.Object(key); o != nil && o.Cell(name(first+i)) != nil {
					access.Edit(key).Remove(name(first + i))
				}
			}
		case access.Object(key) != nil:
			access.Edit(key).Clear()
		}
	}
}

func doAll(t testing.TB, s *Store, tasks []*Task) {
	t.Helper()
	finish(s, tasks...)
	for _, task := range tasks {
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
}

// asMessages are the tasks of a store that is sent the changes of others.
func asMessages(t *testing.T, tasks []*Task) (out []*Task) {
	t.Helper()
	for _, task := range tasks {
		for i := range task.Changes {
			c := &task.Changes[i]
			encoding, ok := c.Encoding()
			if c.Delta == nil && !ok {
				t.Fatal("a change is neither a delta nor an object")
			}
			out = append(out, &Task{Slot: c.Key.Slot(), Func: funcOf(func(access *Access) {
				if c.Delta == nil {
					o, err := object.Decode(encoding)
					if err != nil {
						t.Error(err)
					}
					access.Merge(c.Key, o)
					return
				}
				d, err := object.DecodeDelta(c.Delta)
				if err != nil {
					t.Error(err)
				}
				if !access.Apply(c.Key, d, c.Delta) {
					t.Error("a delta has a gap")
				}
			})})
		}
	}
	return out
}
