package engine

import (
	"errors"
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// An optimistic transaction lets its shard run other tasks meanwhile, and loses none of their changes.
func TestOptimisticTxnHoldsNoShard(t *testing.T) {
	own, other := object.Key{Name: "own"}, object.Key{Name: "other"}
	refusal := errors.New("refused")
	add := func(access *Access, key object.Key, n int) {
		value := fmt.Append(nil, amount(access, key)+n)
		access.Edit(key).Put(cell, value)
	}
	for name, c := range map[string]struct {
		meanwhile    object.Key
		last         func(*Access)
		runs, amount int
		err          error
	}{
		"another key changes": {other, func(*Access) {}, 1, 101, nil},
		"its key changes":     {own, func(*Access) {}, 2, 111, nil},
		"it has to stay":      {other, func(access *Access) { access.RequireShards() }, 2, 101, nil},
		"it refuses":          {other, func(access *Access) { access.Refuse(refusal) }, 1, 1, refusal},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, disktest.NewCrashable())
			o.Shards = 1
			s := open(t, o)
			defer closeStore(t, s)
			do(t, s, own, func(access *Access) { add(access, own, 1) })
			runs := 0
			tx := transact(t, s, []object.Key{own}, func(access *Access) {
				if !access.RunOptimistically() {
					return
				}
				add(access, own, 100)
				if runs++; runs == 1 { // this would never return if the shard were held
					do(t, s, c.meanwhile, func(access *Access) { add(access, c.meanwhile, 10) })
				}
				c.last(access)
			})
			got := 0
			do(t, s, own, func(access *Access) { got = amount(access, own) })
			if err := tx.Tasks[0].Err; err != c.err || runs != c.runs || got != c.amount {
				t.Errorf("error %v, %d runs, amount %d; want %v, %d, %d", err, runs, got, c.err, c.runs, c.amount)
			}
		})
	}
}

// An optimistic transaction may edit a tree. If that changes meanwhile, nothing is left of the first run.
func TestOptimisticTxnEditsATree(t *testing.T) {
	for _, fields := range []int{1, 500} { // it creates the tree, or finds one
		for conflicts := range 2 {
			s, key, runs := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}, 0
			writeFields(t, s, key, fields)
			tx := transact(t, s, []object.Key{key}, func(access *Access) {
				if !access.RunOptimistically() {
					return
				}
				runs++
				for i := range 500 {
					access.NextCommand()
					kind.SetField(access.Edit(key), fmt.Append(nil, runs, i), make([]byte, 100))
				}
				if runs == conflicts {
					writeFields(t, s, key, fields+1)
				}
			})
			must(t, tx.Tasks[0].Err)
			if n := int(raw(t, s, key).Count(object.Hash)); n != fields+conflicts+500 || runs != 1+conflicts {
				t.Errorf("%d fields, %d conflicts: %d fields after %d runs", fields, conflicts, n, runs)
			}
			checkTrees(t, s)
			closeStore(t, s)
		}
	}
}
