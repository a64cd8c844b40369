package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

func openSet(t *testing.T, size int) (*Store, object.Key) {
	t.Helper()
	o := testOptions(t, disktest.New())
	o.InlineBytes = 0
	s, key := open(t, o), object.Key{Name: "set"}
	if size > 0 {
		do(t, s, key, func(access *Access) {
			for i := range size {
				kind.AddMember(access.Edit(key), fmt.Append(nil, i))
			}
		})
	}
	return s, key
}

// Members drawn one at a time, as by SPOP, are about equally likely, including those at the ends of the hash order.
func TestDrawFromATreeIsFair(t *testing.T) {
	if testing.Short() {
		t.Skip("statistics: not for the race detector")
	}
	for _, size := range []int{100, 513, 700, 3000} {
		s, key := openSet(t, size)
		const each = 80
		draws := each * size
		var drawn map[string]int
		var order []string
		do(t, s, key, func(access *Access) {
			order, drawn = nil, map[string]int{} // the store restarts a long task
			o := access.Object(key)
			for el := range kind.Elements(o, object.Set, 0) {
				order = append(order, el.Name)
			}
			for range draws {
				for el := range kind.Draw(anyRand, o, object.Set, 1, false) {
					drawn[el.Name]++
				}
			}
		})
		tenth := size / 10
		for i := 0; i+tenth <= size; i += tenth {
			n := 0
			for _, m := range order[i : i+tenth] {
				n += drawn[m]
			}
			if want := draws * tenth / size; n < want*3/4 || n > want*4/3 {
				t.Errorf("of %d: %d draws of those from %d on, want about %d", size, n, i, want)
			}
		}
		for _, m := range order {
			if n := drawn[m]; n < each/5 || n > each*5 {
				t.Errorf("of %d: %s was drawn %d times, want about %d", size, m, n, each)
			}
		}
		closeStore(t, s)
	}
}

// A set that is popped to the end gives each member once, whatever else is added and removed meanwhile.
func TestPopAllFromATree(t *testing.T) {
	const size, batch = 2000, 150
	s, key := openSet(t, size)
	defer func() { closeStore(t, s) }()
	left := map[string]bool{}
	for i := range size {
		left[fmt.Sprint(i)] = true
	}
	next := size
	for len(left) > 0 {
		var tasks []*Task
		run := func(f func(access *Access)) { tasks = append(tasks, &Task{Slot: key.Slot(), Func: funcOf(f)}) }
		for range min(batch, len(left)) {
			run(func(access *Access) {
				for el := range kind.Draw(anyRand, access.Object(key), object.Set, 1, false) {
					if !left[el.Name] {
						t.Errorf("%s was popped and is not in the set", el.Name)
					}
					delete(left, el.Name)
					kind.RemoveMember(access.Edit(key), []byte(el.Name))
					return
				}
				t.Error("nothing was popped")
			})
			if next < size+size/2 && next%3 == 0 {
				run(func(access *Access) {
					kind.AddMember(access.Edit(key), fmt.Append(nil, next))
					left[fmt.Sprint(next)] = true
				})
			}
			next++
		}
		doAll(t, s, tasks)
		if t.Failed() {
			return
		}
	}
	if o, err := s.Get(key); err != nil || !o.Tombstone() {
		t.Errorf("%v, %v is left", o, err)
	}
}

// A set that the batch itself has made is drawn from as any other.
func TestDrawFromSetOfTheBatch(t *testing.T) {
	s, key := openSet(t, 0)
	defer closeStore(t, s)
	add := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) { kind.AddMember(access.Edit(key), []byte("m")) })}
	drawn := 0
	draw := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		for _, again := range []bool{true, false} {
			for range kind.Draw(anyRand, access.Object(key), object.Set, 1, again) {
				drawn++
			}
		}
	})}
	doAll(t, s, []*Task{add, draw})
	if drawn != 2 {
		t.Errorf("%d were drawn, want 2", drawn)
	}
}

// Popping a whole set in one batch gives each member once.
func TestPopAllInOneBatch(t *testing.T) {
	const size = 700
	s, key := openSet(t, size)
	defer closeStore(t, s)
	popped := map[string]bool{}
	var tasks []*Task
	for range size {
		tasks = append(tasks, &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
			for el := range kind.Draw(anyRand, access.Object(key), object.Set, 1, false) {
				popped[el.Name] = true
				kind.RemoveMember(access.Edit(key), []byte(el.Name))
				return
			}
		})})
	}
	doAll(t, s, tasks)
	if len(popped) != size {
		t.Errorf("%d of %d were popped", len(popped), size)
	}
}

func TestDrawOfAFewDoesNotCopyAll(t *testing.T) {
	const size = 400
	s, key := openSet(t, size)
	defer closeStore(t, s)
	do(t, s, key, func(access *Access) {
		o, drawn := access.Object(key), map[string]bool{}
		allocations := testing.AllocsPerRun(1, func() {
			clear(drawn)
			for el := range kind.Draw(anyRand, o, object.Set, 5, false) {
				drawn[el.Name] = true
			}
		})
		if len(drawn) != 5 || allocations > size/4 {
			t.Errorf("%d members took %v allocations", len(drawn), allocations)
		}
	})
}

var anyRand = rand.New(rand.NewPCG(rand.Uint64(), 0))
