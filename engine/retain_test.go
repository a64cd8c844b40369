package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A trim that clears its key must act like a removal of each element: on other types, concurrent writes and pushes.
func TestTrimOfMostElementsRemovesOnlyThose(t *testing.T) {
	s, other := open(t, testOptions(t, disktest.New())), open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	defer closeStore(t, other)
	key := object.Key{Name: "k"}
	do(t, s, key, func(access *Access) {
		e := access.Edit(key)
		kind.AddMember(e, []byte("member"))
		kind.AddEntry(e, kind.StreamID{MS: 1}, [][]byte{[]byte("f"), []byte("v")}, 0)
		for i := range 1000 {
			kind.Push(e, kind.Right, fmt.Append(nil, i))
		}
	})
	before := raw(t, s, key)
	do(t, other, key, func(access *Access) { access.Merge(key, before) })
	do(t, other, key, func(access *Access) {
		kind.Pop(access.Edit(key), kind.Right, 1)
		kind.Push(access.Edit(key), kind.Left, []byte("concurrent"))
	})

	task := do(t, s, key, func(access *Access) {
		e := access.Edit(key)
		kind.Push(e, kind.Right, []byte("a"), []byte("b"), []byte("c"))
		gone, _ := kind.ItemAt(e.Object(), -3)
		kind.RemoveItem(e, gone.SortKey)
		kind.Trim(e, 998, 4)
		kind.Push(e, kind.Right, []byte("d"))
	})
	if size := len(task.Changes[0].Delta); size > 1000 {
		t.Errorf("the delta has %d bytes", size)
	}

	ours, theirs := raw(t, s, key), raw(t, other, key)
	do(t, s, key, func(access *Access) { access.Merge(key, theirs) })
	do(t, other, key, func(access *Access) { access.Merge(key, ours) })
	for _, o := range []*object.Object{raw(t, s, key), raw(t, other, key)} {
		var values []string
		for it := range kind.Items(o, kind.Left, "") {
			values = append(values, string(it.Value()))
		}
		got := fmt.Sprint(values, o.Count(object.Set), kind.StreamLength(o))
		if want := "[concurrent 998 b c d] 1 1"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
