package engine

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Keys and fields are found while they are saved, evicted and loaded, and after a restart. Absent ones are not.
func TestEvictedDataIsFound(t *testing.T) {
	const keys = 3000
	o := tight(testOptions(t, disktest.New()), 64<<10)
	o.CacheBytes = 64 << 10 // with room for filters
	s, hash := open(t, o), object.Key{Name: "hash"}
	defer func() { closeStore(t, s) }()
	key := func(i int) object.Key { return object.Key{DB: uint8(i % 3), Name: fmt.Sprintf("{%d}%d", i%8, i)} }
	expect := func(i int, want bool) {
		t.Helper()
		var hasKey, hasField bool
		must(t, s.View(onKey{func(access *Access) {
			hasKey = payloadOf(access, key(i)) == fmt.Sprint(i)
			hasField = access.Object(hash) != nil && kind.HasField(access.Object(hash), fmt.Append(nil, i))
		}, key(i)}))
		if hasKey != want || hasField != want {
			t.Fatalf("number %d: key %t, field %t, want %t", i, hasKey, hasField, want)
		}
	}
	for i := range keys {
		expect(i, false)
		do(t, s, key(i), func(access *Access) { access.Edit(key(i)).Put(cell, fmt.Append(nil, i)) })
		do(t, s, hash, func(access *Access) { kind.SetField(access.Edit(hash), fmt.Append(nil, i), []byte("v")) })
		for _, j := range []int{i, i / 2, 0} {
			expect(j, true)
		}
	}
	closeStore(t, s)
	s = open(t, o)
	for i := range keys + 100 {
		expect(i, i < keys)
	}
	must(t, s.Clear())
	expect(0, false)
}

// Popping a whole list that is on disk returns all values in order, and loads only a few pages at a time.
func TestPopsFromDisk(t *testing.T) {
	for _, c := range []struct {
		side           kind.Side
		elements, size int
	}{{kind.Left, 5000, 10}, {kind.Right, 5000, 10}, {kind.Left, 600, 10_000}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			o := testOptions(t, disktest.New())
			s, key := open(t, o), object.Key{Name: "queue"}
			value := func(n int) []byte { return fmt.Appendf(nil, "%0*d", c.size, n) }
			do(t, s, key, func(access *Access) {
				for n := range c.elements {
					kind.Push(access.Edit(key), !c.side, value(n))
				}
			})
			closeStore(t, s)
			s = open(t, o)
			defer closeStore(t, s)
			for n := range c.elements {
				got := ""
				do(t, s, key, func(access *Access) {
					got = string(bytes.Join(kind.Pop(access.Edit(key), c.side, 1), nil))
				})
				if got != string(value(n)) {
					t.Fatalf("pop %d gives %.20q", n, got)
				}
				if size := s.DataInMemory(); size > 300<<10 {
					t.Fatalf("after pop %d there are %d bytes in memory", n, size)
				}
			}
		})
	}
}

// Removing members by their scores looks them up only when the result is encoded.
func TestManyColdLookupsLeaveTheShard(t *testing.T) {
	const members, wanted = 4000, 400
	key, member := object.Key{Name: "zset"}, func(i int) string { return fmt.Sprintf("%0200d", i) }
	for name, remove := range map[string]func(*object.Edit, int){
		"by name": func(e *object.Edit, i int) { kind.RemoveScored(e, []byte(member(i))) },
		"by score": func(e *object.Edit, i int) {
			kind.RemoveBySortKey(e, []kind.SortKey{kind.ScoreSortKey(float64(i), member(i))})
		},
	} {
		o := testOptions(t, disktest.New())
		o.CacheBytes = 64 << 20
		s := open(t, o)
		do(t, s, key, func(access *Access) {
			for i := range members {
				kind.SetScore(access.Edit(key), []byte(member(i)), float64(i))
			}
		})
		closeStore(t, s)
		s = open(t, o)
		for round, cold := range []bool{true, false} {
			slow, left := false, int64(0)
			do(t, s, key, func(access *Access) {
				slow = access.OnSlowPath()
				for i := range wanted {
					remove(access.Edit(key), round*wanted+i)
				}
			})
			do(t, s, key, func(access *Access) { left = access.Object(key).Count(object.ZSet) })
			if slow != cold || left != int64(members-(round+1)*wanted) {
				t.Errorf("%s, cold %t: %d members are left, on the slow path: %t", name, cold, left, slow)
			}
		}
		closeStore(t, s)
	}
}
