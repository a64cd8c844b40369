package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// A task that edits many keys goes on with the edit of each, and the next task begins with none.
func TestEditsOfManyKeys(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	const keys = 100 // more than find searches linearly
	key := func(i int) object.Key { return object.Key{Name: fmt.Sprint("{slot}", i)} }
	task := do(t, s, key(0), func(access *Access) {
		for round := range 2 {
			for i := range keys {
				if (access.Edited(key(i)) != nil) != (round == 1) {
					t.Errorf("round %d: key %d", round, i)
				}
				access.Edit(key(i)).Put(cell, fmt.Append(nil, round, i))
			}
		}
	})
	if len(task.Changes) != keys {
		t.Errorf("%d changes of %d keys", len(task.Changes), keys)
	}
	for i := range keys {
		if got, want := value(t, s, key(i).Name), fmt.Sprint(1, i); got != want {
			t.Errorf("key %d is %q, want %q", i, got, want)
		}
	}
	do(t, s, key(0), func(access *Access) {
		if access.Edited(key(1)) != nil {
			t.Error("a task begins with the edits of another")
		}
	})
}
