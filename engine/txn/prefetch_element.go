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
	// Element returns the first such element and its key. ok is false if there is none. score is the text of the score
	// that a member of a sorted set is likely to get, or nil.
	Element() (key object.Key, name, score []byte, ok bool)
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
	key         storage.Key
	name, score []byte
}

// Prefetching pays from minElements on, for names up to maxElementName bytes.
const minElements, maxElementName = 4, 128

// warm loads the trees of some keys into the CPU cache: their elements, or if most name none, their ends. It pins the
// trees, unless it is given a latch to keep: a pin would make another thread that writes in place copy pages.
func (e *elements) warm(db *storage.DB, latch *storage.Latched, keys []storage.Key, some []element) {
	if len(keys) >= minElements {
		db.PrefetchTrees(keys, 2*len(some) < len(keys))
	}
	for len(some) >= minElements && !db.UsesDevice() { // see DryRuns
		n := len(some)
		if latch != nil {
			n = coverFirst(latch, some)
		}
		e.findTrees(db, latch, some[:n])
		e.lookUp()
		some = some[n:]
	}
}

// coverFirst takes the latch of the first element, moves all that it covers to the front, and returns their number.
func coverFirst(latch *storage.Latched, some []element) (n int) {
	latch.Cover([]storage.Key{some[0].key})
	for i := range some {
		if latch.Covers(&some[i].key) {
			if i != n {
				some[i], some[n] = some[n], some[i]
			}
			n++
		}
	}
	return n
}

// lookUp prefetches the lookups, and forgets them.
func (e *elements) lookUp() {
	btree.Prefetch(e.lookups)
	for _, t := range e.pinned {
		t.Unpin()
	}
	e.lookups, e.pinned = reuse(e.lookups), reuse(e.pinned)
	e.bytes.Clear()
	e.objects.Clear()
}

func (e *elements) findTrees(db *storage.DB, latch *storage.Latched, some []element) {
	var s record.Stored
	of := object.None
	for i := range some {
		el := &some[i]
		if i == 0 || el.key != s.Key {
			s, of = record.Stored{Key: el.key, Record: e.treeOf(db, latch, &el.key)}, object.None
			if err := s.Decode(db, &e.objects, nil); err == nil && s.Object != nil {
				of = s.Object.Kind()
			}
		}
		if of != object.None {
			e.add(s.Tree, kind.ElementNameIn(e.room(el.name), of, el.name))
		}
		if of == object.ZSet {
			if score, ok := kind.ParseScore(el.score); ok {
				e.add(s.Tree, kind.IndexNameIn(e.room(el.name), score, el.name))
			}
		}
	}
}

// treeOf returns a key's record if it has a tree, which stays valid until lookUp.
func (e *elements) treeOf(db *storage.DB, latch *storage.Latched, key *storage.Key) (r storage.Record) {
	if latch == nil {
		if r = db.GetIfTree(key, &e.bytes); r.Tree != nil {
			e.pinned = append(e.pinned, r.Tree)
		}
		return r
	}
	if found := latch.Get(key, &r); !found || r.Tree == nil {
		return storage.Record{}
	}
	return r
}

// room returns a buffer for a cell name of an element.
func (e *elements) room(name []byte) []byte { return e.bytes.Take(len(name) + 9)[:0] }

func (e *elements) add(tree *btree.Tree, name object.CellName) {
	e.lookups = append(e.lookups, btree.Lookup{Tree: tree, Key: string(name)})
}

// PrefetchPops is called before a member is popped from an end of a sorted set. The functions that directly follow on
// the same key probably do the same, so their members are loaded into the CPU cache together.
func (access *Access) PrefetchPops(key object.Key, greatest bool) {
	p := &access.ahead
	if p.next <= p.popped {
		return
	}
	p.popped = p.next
	for p.popped < min(len(p.keys), p.next+storage.MaxPrefetch) && p.keys[p.popped].Key == key {
		p.popped++
	}
	if e, n := access.entry(key), 1+p.popped-p.next; n >= minElements && e.Tree != nil {
		p.elements.warmEnd(&e.Stored, greatest, n)
	}
}

// warmEnd loads n members at an end of a sorted set into the CPU cache.
func (e *elements) warmEnd(s *record.Stored, greatest bool, n int) {
	for next := range kind.Between(s.Object, object.ZSet, kind.AllSortKeys, greatest, 0, int64(n)) {
		if len(next.Member()) > maxElementName {
			break
		}
		name := []byte(next.Member())
		e.add(s.Tree, kind.ElementNameIn(e.room(name), object.ZSet, name))
	}
	e.lookUp()
}
