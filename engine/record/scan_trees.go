package record

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// WithTrees is a Scanner for visitors that read whole trees. These are scattered over the disk, so it reads several
// small ones together while that takes the device. A large one reads ahead by itself.
type WithTrees struct {
	DB *storage.DB
	Of storage.Scanner
}

// WithTrees reads treesAhead trees of up to smallTree bytes, if it finds them within recordsAhead.
const treesAhead, smallTree, recordsAhead = 32, 128 << 10, 4096

// Scan implements storage.Scanner.
func (s WithTrees) Scan(space storage.Space, slots *object.SlotSet, from object.Cursor, visit storage.Visitor) error {
	left := 0 // of the records whose trees were read
	return s.Of.Scan(space, slots, from, func(key *storage.Key, r storage.Record) bool {
		if left--; left <= 0 && r.Tree != nil && s.DB.UsesDevice() {
			left = s.readTrees(space, slots, object.Cursor{Slot: storage.SlotOf(key.Group), At: key.Position()})
		}
		return visit(key, r)
	})
}

func (s WithTrees) readTrees(space storage.Space, slots *object.SlotSet, from object.Cursor) (records int) {
	var trees []*btree.Tree
	size := 0
	_ = Scan(s.DB, s.Of, space, slots, from, func(r *Stored) bool { // an error fails the store
		if r.Tree != nil && r.Object.Size() <= smallTree {
			r.Tree.Pin()
			trees = append(trees, r.Tree)
		}
		records, size = records+1, size+r.Object.Size()
		return len(trees) < treesAhead && records < recordsAhead && size < treesAhead*smallTree
	})
	s.DB.Disk().Overlap(len(trees), func(i int) {
		defer trees[i].Unpin()
		trees[i].Ascend("", func(string, []byte) bool { return true })
	})
	return records
}
