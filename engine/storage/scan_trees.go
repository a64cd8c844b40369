package storage

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
)

// Scanner is a DB, a part of it, or one of its snapshots.
type Scanner interface {
	Scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) error
}

// WithTrees is a Scanner for visitors that read whole trees. These are scattered over the disk, so it reads several
// together while that takes the device.
type WithTrees struct {
	DB *DB
	Of Scanner
}

// WithTrees reads the first treeBytesAhead of treesAhead trees, if it finds them within aheadRows records.
const treesAhead, treeBytesAhead = 32, 128 << 10

// Scan implements Scanner.
func (s WithTrees) Scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) error {
	left := 0 // of the records whose trees were read
	return s.Of.Scan(space, slots, from, func(key *Key, r Record) bool {
		if left--; left <= 0 && r.Tree != nil && s.DB.UsesDevice() {
			left = s.readTrees(space, slots, object.Cursor{Slot: SlotOf(key.Group), At: key.Position()})
		}
		return visit(key, r)
	})
}

func (s WithTrees) readTrees(space Space, slots *object.SlotSet, from object.Cursor) (records int) {
	var trees []*btree.Tree
	_ = s.Of.Scan(space, slots, from, func(_ *Key, r Record) bool { // an error fails the store
		if records++; r.Tree != nil {
			r.Tree.Pin()
			trees = append(trees, r.Tree)
		}
		return len(trees) < treesAhead && records < aheadRows
	})
	s.DB.disk.Overlap(len(trees), func(i int) {
		defer trees[i].Unpin()
		bytes := 0
		trees[i].Ascend("", func(key string, value []byte) bool {
			bytes += len(key) + len(value)
			return bytes < treeBytesAhead
		})
	})
	return records
}
