package txn

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// ElementKeyed is a Keyed that also declares a member or field that it will read.
type ElementKeyed interface {
	Keyed
	// Element returns the first such element and its key. ok is false if there is none.
	Element() (key object.Key, name []byte, ok bool)
}

// elements are the members and fields of a Prefetch.
type elements struct {
	all     []element
	lookups []btree.Lookup
	pinned  []*btree.Tree
	bytes   mem.Arena[byte]
	objects record.Arena
}

type element struct {
	key  storage.Key
	name []byte
}

// Prefetching pays from minElements on, for names up to maxElementName bytes.
const minElements, maxElementName = 4, 128

// warm loads the elements of large collections into the CPU cache, and forgets them.
func (e *elements) warm(db *storage.DB) {
	if len(e.all) >= minElements {
		e.findTrees(db)
		btree.Prefetch(e.lookups)
		for _, t := range e.pinned {
			t.Unpin()
		}
		e.lookups, e.pinned = reuse(e.lookups), reuse(e.pinned)
		e.bytes.Clear()
		e.objects.Clear()
	}
	e.all = reuse(e.all)
}

func (e *elements) findTrees(db *storage.DB) {
	var s record.Stored
	of := object.None
	for i := range e.all {
		el := &e.all[i]
		if i == 0 || el.key != s.Key {
			s, of = record.Stored{Key: el.key, Record: db.GetIfTree(&el.key, &e.bytes)}, object.None
			if s.Tree != nil {
				e.pinned = append(e.pinned, s.Tree)
			}
			if err := s.Decode(db, &e.objects, nil); err == nil && s.Object != nil {
				of = s.Object.Kind()
			}
		}
		if of != object.None {
			name := kind.ElementNameIn(e.objects.Objects.Bytes(len(el.name)+8), of, el.name)
			e.lookups = append(e.lookups, btree.Lookup{Tree: s.Tree, Key: string(name)})
		}
	}
}
