package engine

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// TestRenameAndDuplicateKeepTheObject also looks at what is derived: order, ranks, and what belongs to the ends.
func TestRenameAndDuplicateKeepTheObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := openTwin(t, twinOptions(t, disktest.New(), rapid.SampledFrom([]int{0, 100}).Draw(t, "inline")))
		defer closeTwin(t, s)
		w := &twin{t: t}
		from, to := twinKeys[0], twinKeys[1]
		for range rapid.IntRange(1, 4).Draw(t, "renames") {
			for range rapid.IntRange(1, 4).Draw(t, "changes") {
				w.doAt(s, mixed(t, from))
			}
			if rapid.Bool().Draw(t, "overwrites") {
				w.doAt(s, mixed(t, to))
			}
			before := wholeOf(t, s, from)
			copies := rapid.Bool().Draw(t, "copies")
			w.doAt(s, func(access *Access) {
				if copies = copies && access.Duplicate(from, to); !copies && !access.Rename(from, to) {
					t.Fatal("not renamed")
				}
			})
			if o := wholeOf(t, s, from); !copies && o != nil {
				t.Fatalf("%+v is left", o)
			} else if copies {
				checkStored(t, s, from, before)
			}
			renamed := wholeOf(t, s, to)
			if !renamed.Context.CoversAll(before.Context) {
				t.Fatalf("the context %v does not cover %v", renamed.Context, before.Context)
			}
			before.Context = renamed.Context
			checkStored(t, s, to, before)
			w.doAt(s, mixed(t, to)) // it can be changed, and still tells all of itself
			checkStored(t, s, to, wholeOf(t, s, to))
			from, to = to, from
		}
		checkTrees(t, s)
		checkExpiryIndex(t, s)
	})
}

// Whatever a function does to keys after it has moved their trees, each tree ends with one owner or is dropped.
func TestMovesLeaveNoTree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := openTwin(t, twinOptions(t, disktest.New(), 0))
		defer closeTwin(t, s)
		w := &twin{t: t}
		for range 4 {
			var steps []func(*Access)
			for range rapid.IntRange(1, 6).Draw(t, "commands") {
				keys := rapid.Permutation(twinKeys[:]).Draw(t, "keys")
				steps = append(steps, rapid.SampledFrom([]func(*Access){
					mixed(t, keys[0]),
					func(access *Access) { access.Rename(keys[0], keys[1]) },
					func(access *Access) { access.Duplicate(keys[0], keys[1]) },
					func(access *Access) { access.Remove(keys[:1]) },
				}).Draw(t, "command"))
			}
			w.doAt(s, func(access *Access) {
				for _, step := range steps {
					access.NextCommand()
					step(access)
				}
			})
			checkTrees(t, s)
			checkExpiryIndex(t, s)
		}
	})
}

// Any other store does nothing, and leaves the rename to the caller.
func TestOnlyAStandaloneStoreRenames(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	put(t, s, "{k}a", "v")
	from, to := object.Key{Name: "{k}a"}, object.Key{Name: "{k}b"}
	rename := func(before func(*Access)) (renamed bool) {
		do(t, s, from, func(access *Access) {
			before(access)
			renamed = access.Rename(from, to)
		})
		return renamed
	}
	if rename(func(*Access) {}) {
		t.Error("a store that may not be standalone has renamed a key")
	}
	s.SetStandalone(true)
	if rename(func(access *Access) { access.Edit(from).Put(cell, []byte("w")) }) {
		t.Error("a key was renamed that the task has changed")
	}
	if got := value(t, s, "{k}a"); got != "w" {
		t.Errorf("it is %q", got)
	}
	if !rename(func(*Access) {}) || value(t, s, "{k}b") != "w" || value(t, s, "{k}a") != "" {
		t.Error("not renamed")
	}
}

// A store that joins right after a rename learns from the change that it needs the whole object.
func TestRenamedObjectGoesToAnotherStore(t *testing.T) {
	s, other := open(t, testOptions(t, disktest.New())), open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	defer closeStore(t, other)
	s.SetStandalone(true)
	from, to := object.Key{Name: "{k}a"}, object.Key{Name: "{k}b"}
	writeFields(t, s, from, 1000)
	task := do(t, s, from, func(access *Access) { access.Rename(from, to) })
	for i, c := range task.Changes {
		if c.Delta == nil {
			if _, ok := c.Encoding(); !ok {
				t.Errorf("change %d has neither a delta nor the whole", i)
			}
			continue
		}
		do(t, other, to, func(access *Access) {
			if access.Apply(to, deltaOf(t, c), c.Delta) {
				t.Error("a store that has nothing of the object has taken its change")
			}
		})
	}
	whole, err := s.WholeEncoding(to)
	if err != nil {
		t.Fatal(err)
	}
	o, err := object.Decode(bytes.Clone(whole))
	if err != nil {
		t.Fatal(err)
	}
	do(t, other, to, func(access *Access) { access.Merge(to, o) })
	if held := raw(t, other, to); held.Count(object.Hash) != 1000 {
		t.Errorf("%d fields", held.Count(object.Hash))
	}
}

func TestForgetExpired(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	const long = int64(1)
	for i := range 10 {
		key := object.Key{Name: fmt.Sprint("k", i)}
		do(t, s, key, func(access *Access) {
			e := access.Edit(key)
			e.Put(cell, []byte("v"))
			e.SetDeadline(long + int64(i))
		})
	}
	hash := object.Key{Name: "h"}
	do(t, s, hash, func(access *Access) {
		e := access.Edit(hash)
		kind.SetField(e, []byte("stays"), []byte("v"))
		kind.SetField(e, []byte("goes"), []byte("v"))
		kind.SetFieldDeadline(e, []byte("goes"), long+3)
	})
	forget := func(until int64) (gone int, left []string) {
		for place := ExpiryCursor(nil); ; {
			n, keys, next, err := s.ForgetExpired(until, place, 3)
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range keys {
				left = append(left, key.Name)
			}
			if gone += len(n); next == nil {
				return gone, left
			}
			place = next
		}
	}
	if n, left := forget(long + 1); n != 0 || !slices.Equal(left, []string{"k0", "k1"}) {
		t.Errorf("a store that may not be standalone has forgotten %d, and left %s", n, left)
	}
	s.SetStandalone(true)
	if n, left := forget(long + 4); n != 5 || !slices.Equal(left, []string{"h"}) {
		t.Errorf("%d were forgotten and %s left, want 5 and the hash", n, left)
	}
	for i := range 10 {
		if o := raw(t, s, object.Key{Name: fmt.Sprint("k", i)}); (o == nil) != (i < 5) {
			t.Errorf("k%d is %v", i, o)
		}
	}
	if o := raw(t, s, hash); o.Count(object.Hash) != 2 {
		t.Error("the hash was touched")
	}
	if got := expired(t, s, long+100); !slices.Equal(got, []string{"h", "k5", "k6", "k7", "k8", "k9"}) {
		t.Errorf("%s are due", got)
	}
}

func TestBulkLoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := openTwin(t, twinOptions(t, disktest.New(), 100))
		defer closeTwin(t, s)
		w := &twin{t: t}
		key := twinKeys[0]
		w.doAt(s, mixed(t, key)) // which goes
		n := rapid.IntRange(1, 3000).Draw(t, "members")
		w.doAt(s, func(access *Access) {
			filled := access.BulkLoad(key, func(yield func(object.CellName, []byte) bool) {
				for i := range n {
					if !yield(kind.MemberCell(fmt.Sprint(i)), nil) {
						return
					}
				}
			})
			if !filled || access.Object(key).Count(object.Set) != int64(n) {
				t.Fatal("not filled")
			}
		})
		held := wholeOf(t, s, key)
		if len(held.Cells) != n || !kind.HasMember(held, fmt.Append(nil, n-1)) {
			t.Fatalf("%d members, want %d", len(held.Cells), n)
		}
		checkStored(t, s, key, held)
		w.doAt(s, func(access *Access) { kind.RemoveMember(access.Edit(key), []byte("0")) })
		if held, _ := s.Get(key); held.Count(object.Set) != int64(n-1) {
			t.Fatal("no member was removed")
		}
	})
}

// TestViewDoesNotFollowARename reads a key whose object it has looked up before: what the tree holds by then is
// another key's.
func TestViewDoesNotFollowARename(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	s.SetStandalone(true)
	from, to := object.Key{Name: "{k}a"}, object.Key{Name: "{k}b"}
	writeFields(t, s, from, 1000)
	var field string
	for el := range kind.Elements(raw(t, s, from), object.Hash, 0) {
		field = string([]byte(el.Name))
		break
	}
	must(t, s.View(funcOf(func(view *Access) {
		held := view.Object(from)
		do(t, s, from, func(access *Access) { access.Rename(from, to) })
		do(t, s, to, func(access *Access) { kind.SetField(access.Edit(to), []byte(field), []byte("of the other key")) })
		if v, _ := kind.Field(held, []byte(field)); !bytes.Equal(v, make([]byte, 100)) {
			t.Errorf("the snapshot has %q", v)
		}
	})))
}

// The cost of every write grows with the context, and that of a collection is never pruned.
func TestCopiesKeepTheActorEpoch(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	s.SetStandalone(true)
	live, draft := object.Key{Name: "{k}live"}, object.Key{Name: "{k}draft"}
	writeFields(t, s, live, 200)
	for range 10 {
		do(t, s, live, func(access *Access) { access.Duplicate(live, draft) })
		writeFields(t, s, draft, 1)
		do(t, s, live, func(access *Access) { access.Rename(draft, live) })
	}
	if o := raw(t, s, live); len(o.Context) != 1 || o.Count(object.Hash) != 200 {
		t.Errorf("%d fields have the context %v", o.Count(object.Hash), o.Context)
	}
}
